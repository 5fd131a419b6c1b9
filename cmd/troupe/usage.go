package main

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/agnivade/levenshtein"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// helpColumns is how wide help is, and what is printed where there is no terminal.
const helpColumns = 80

// explain gives a command, and all below it, what they have in common: a help that fits, and arguments that are checked
// by the usage. A command that has others below it shows them.
func explain(cmd *cobra.Command) {
	cmd.Long, cmd.Args = wrap(cmd.Long, helpColumns), checkArgs
	if cmd.HasSubCommands() {
		cmd.SuggestionsMinimumDistance = 2
		cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	}
	for _, below := range cmd.Commands() {
		explain(below)
	}
}

// usageTemplate is cobra's, with flags that fit, and without the call of a command that only has others.
func usageTemplate(cobras string) string {
	return strings.NewReplacer(
		".FlagUsages", fmt.Sprint(".FlagUsagesWrapped ", helpColumns),
		"{{if .Runnable}}", "{{if not .HasAvailableSubCommands}}",
	).Replace(cobras)
}

// checkArgs holds arguments against the usage of their command, such as "drain NODE" or "describe [TOPIC...]".
func checkArgs(cmd *cobra.Command, args []string) error {
	if cmd.HasSubCommands() {
		return unknownCommand(cmd, args)
	}
	if cmd.Name() == "help" {
		asked, rest, _ := cmd.Root().Find(args)
		return unknownCommand(asked, rest)
	}
	_, usage, _ := strings.Cut(cmd.Use, " ")
	most := 1
	switch {
	case usage == "":
		most = 0
	case strings.Contains(usage, "..."):
		most = math.MaxInt
	}
	switch {
	case len(args) == 0 && usage != "" && !strings.HasPrefix(usage, "["):
		return fmt.Errorf("%s is missing", argumentOf(usage))
	case len(args) > most:
		return fmt.Errorf("%s is one argument too many", args[most])
	}
	return checkRequiredFlags(cmd)
}

// checkRequiredFlags names a flag that is missing, in the words for an argument that is.
func checkRequiredFlags(cmd *cobra.Command) (err error) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Annotations[cobra.BashCompOneRequiredFlag] != nil && !f.Changed {
			err = fmt.Errorf("--%s is missing", f.Name)
		}
	})
	return err
}

// unknownCommand says which commands are spelt like the first argument, where that should have been one.
func unknownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	above := strings.TrimPrefix(cmd.CommandPath()+" ", "troupe ")
	likely := likelyCommands(cmd, args[0])
	if len(likely) == 0 { // such as rpk's 'topic consume'
		for _, name := range cmd.Root().SuggestionsFor(args[0]) {
			likely = append(likely, "'troupe "+name+"'")
		}
	}
	if len(likely) == 0 {
		return fmt.Errorf("there is no command %s%s", above, args[0])
	}
	return fmt.Errorf("there is no command %s%s: did you mean %s?", above, args[0], strings.Join(likely, " or "))
}

// likelyCommands are those below a command that are spelt like a name, of the nearest level that has any.
func likelyCommands(cmd *cobra.Command, name string) (likely []string) {
	for _, below := range cmd.SuggestionsFor(name) {
		likely = append(likely, strings.TrimPrefix(cmd.CommandPath()+" "+below, "troupe "))
	}
	if len(likely) == 0 {
		for _, below := range cmd.Commands() {
			if below.Name() != "completion" { // whose commands are shells
				likely = append(likely, likelyCommands(below, name)...)
			}
		}
	}
	return likely
}

// flagError says what is wrong with a call whose flags can't be read: the command, where that is unknown and the flags
// are its own, or a flag, with the one that is spelt much like it. Kafka's tools have flags where there are arguments
// here.
func flagError(cmd *cobra.Command, err error) error {
	if cmd.HasSubCommands() {
		if unknown := unknownCommand(cmd, cmd.Flags().Args()); unknown != nil {
			return unknown
		}
	}
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) || unknown.GetSpecifiedShortnames() != "" {
		return err
	}
	name := unknown.GetSpecifiedName()
	if _, usage, _ := strings.Cut(cmd.Use, " "); usage != "" && argumentOf(usage) == strings.ToUpper(name) {
		return fmt.Errorf("%w; %s goes without one: %s", err, argumentOf(usage), cmd.UseLine())
	}
	nearest, least := "", 3 // letters that differ; what differs in as many is another word
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		d := levenshtein.ComputeDistance(name, f.Name)
		if strings.HasPrefix(f.Name, name) {
			d = 0
		}
		if d < least {
			nearest, least = f.Name, d
		}
	})
	if nearest == "" {
		return err
	}
	return fmt.Errorf("%w; the nearest known one is --%s", err, nearest)
}

// argumentOf is the name of a command's argument, as its usage has it, such as "[TOPIC...]".
func argumentOf(usage string) string { return strings.TrimSuffix(strings.Trim(usage, "[]"), "...") }
