package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
)

// The exit codes.
const (
	exitOK        = 0
	exitFailed    = 1
	exitUsage     = 2
	exitStoreDead = 3
)

func main() {
	os.Exit(run(context.Background(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// A console is what a command talks to.
type console struct {
	in       io.Reader
	out, err io.Writer
	json     bool // --json was given: a program reads what is printed
}

// A failure is an error that was understood; any other one that a command returns is a mistake in how it was called.
type failure struct {
	err  error
	code int
}

func (f *failure) Error() string { return f.err.Error() }
func (f *failure) Unwrap() error { return f.err }

// failed marks an error as one of the work, not of the call, where it is not marked yet.
func failed(err error) error {
	if _, marked := err.(*failure); marked || err == nil {
		return err
	}
	return &failure{err, exitFailed}
}

// run runs one command and returns the exit code.
func run(ctx context.Context, args []string, in io.Reader, out, stderr io.Writer) int {
	root := newRoot(&console{in: in, out: out, err: stderr})
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	var f *failure
	if errors.As(err, &f) {
		fmt.Fprintln(stderr, "troupe:", f.err)
		return f.code
	}
	fmt.Fprintf(stderr, "troupe: %v\nSee '%s --help'.\n", err, cmd.CommandPath())
	return exitUsage
}

func newRoot(c *console) *cobra.Command {
	root := &cobra.Command{
		Use:   "troupe",
		Short: "An event streaming engine that speaks Kafka's wire protocol",
		Example: "  troupe server\n  troupe topic create orders\n  seq 10 | troupe produce orders\n" +
			"  troupe consume orders --from-beginning",
		Version:       thisBuild().String(),
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetIn(c.in)
	root.SetOut(c.out)
	root.SetErr(c.err)
	root.SetFlagErrorFunc(flagError)
	root.SetVersionTemplate("{{.Version}}\n")
	root.CompletionOptions.HiddenDefaultCmd = true
	root.AddCommand(newServer(c), newTopic(c), newProduce(c), newConsume(c), newGroup(c), newClusterCommands(c),
		newPartition(c), newLogCommands(c), newTree(c), newHealth(c), newSettings(c), newManual(c), newVersion(c))
	root.SetUsageTemplate(usageTemplate(root.UsageTemplate()))
	root.InitDefaultCompletionCmd()
	root.InitDefaultHelpCmd()
	explain(root)
	return root
}
