package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/go-kit/log"
	"github.com/go-kit/log/level"
	"github.com/spf13/cobra"

	"troupe/partition/logstore"
)

func newLogCommands(c *console) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "log",
		Short:   "Repair the data folder of a node that does not run",
		Example: "  troupe log reindex --data /var/lib/troupe",
	}
	cmd.AddCommand(newLogReindex(c))
	return cmd
}

func newLogReindex(c *console) *cobra.Command {
	var data string
	var accept bool
	cmd := &cobra.Command{
		Use:   "reindex",
		Short: "Make a data folder's index anew from its record log",
		Long: `Make the index of a data folder (log/) anew, where the node says that it is
damaged. It is made from the folder records/: the dump of the index there (INDEX-DUMP), and the writes after it. Stop
the node first, and run this as the user that owns the folder. It may read the whole record log. Where it fails, the
index that is there stays.

Nothing is lost by that. Where one of these writes is damaged too it fails, unless --accept-data-loss is given. Then the
replica whose write that was loses all later ones. It is made anew from other replicas, or waits for troupe partition
recover. Where more than 16 KiB in a row are damaged, that holds for ALL replicas of the node, and for its metadata.`,
		Example: "  troupe log reindex --data /var/lib/troupe",
	}
	cmd.Flags().StringVar(&data, "data", "./troupe-data", "the node's data folder")
	cmd.Flags().BoolVar(&accept, "accept-data-loss", false, "go on where writes in the record log are damaged")
	cmd.RunE = func(*cobra.Command, []string) error { return failed(reindex(c, data, accept)) }
	return cmd
}

func reindex(c *console, data string, acceptLoss bool) error {
	dump, err := os.Stat(filepath.Join(data, logstore.DumpFile)) // first: the store would write into any folder
	if err != nil {
		return fmt.Errorf("%w; name the node's data folder with --data. If this is it, no index can be made without "+
			"that file; see 'troupe manual failures'", err)
	}
	if !isOwner(dump) {
		return fmt.Errorf("%s belongs to another user, whose node could not open the new index; run this as that user",
			data)
	}
	fmt.Fprintf(c.err, "reading the record log in %s\n", data)
	store, err := logstore.Open(logstore.Options{
		Dir: data, Reindex: true, AcceptLoss: acceptLoss, CleanEvery: -1,
		Logger: level.NewFilter(log.NewLogfmtLogger(c.err), level.AllowError()),
	})
	if err != nil {
		return err
	}
	partitions, err := store.Partitions()
	if err = cmp.Or(err, store.Close()); err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.out, "made the index anew; partitions in it: %d\n", len(partitions))
	return err
}
