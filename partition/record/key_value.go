package record

// A KeyValue is a record of an internal partition. A nil Value deletes the key's row.
type KeyValue struct {
	Key, Value []byte
}
