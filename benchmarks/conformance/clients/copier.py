"""Copies partition 0 of a topic to another topic in transactions, with confluent-kafka (librdkafka), and aborts every
other one: BOOTSTRAP FROM TO COUNT. The group and the transactional id are called as TO.
"""
import sys

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

bootstrap, source, target, count = sys.argv[1], sys.argv[2], sys.argv[3], int(sys.argv[4])
consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": target, "enable.auto.commit": False})
consumer.assign([TopicPartition(source, 0, 0)])
producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": target})
producer.init_transactions(60)

copied = 0
while copied < count:
    records = [r for r in consumer.consume(min(100, count - copied), 1) if not r.error()]
    aborts = True
    while records:
        producer.begin_transaction()
        for r in records:
            producer.produce(target, r.value(), r.value())
        producer.flush()
        try:
            producer.send_offsets_to_transaction(
                [TopicPartition(source, 0, records[-1].offset() + 1)], consumer.consumer_group_metadata())
            if not aborts:
                producer.commit_transaction()
                break
        except KafkaException as e:
            if not e.args[0].txn_requires_abort():
                raise
        producer.abort_transaction()
        aborts = False
    copied += len(records)
consumer.close()
