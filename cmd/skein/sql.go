package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"skein/cmd/skein/internal/shell"
	"skein/internal/cli/client"
	"skein/internal/cli/render"
)

type sqlOptions struct {
	addr, format   string
	commands, file string
	output         string
}

func newSQL(stdin *os.File) *cobra.Command {
	var o sqlOptions
	cmd := &cobra.Command{
		Use:   "sql [FILE]",
		Short: "Run SQL against a Flight SQL server",
		Long: "Runs the statements of -c, of FILE or -f FILE, or of standard input, in order, and stops at the first error.\n" +
			"On a terminal it is a shell with history and completion; \\? lists its commands.\n" +
			"Exit codes: 0 when all statements succeeded, 1 when one failed, 2 when no server answers, 130 when interrupted.",
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				if o.file != "" {
					return errors.New("give one FILE, with or without -f")
				}
				o.file = args[0]
			}
			err := runSQL(cmd, &o, stdin)
			if unreachable := (*client.UnreachableError)(nil); errors.As(err, &unreachable) {
				return exitError{exitUnreachable, err}
			}
			return err
		},
	}
	f := cmd.Flags()
	f.StringVarP(&o.commands, "command", "c", "", "statements to run")
	f.StringVarP(&o.file, "file", "f", "", "file with statements to run, - for standard input")
	f.StringVarP(&o.output, "output", "o", "", "file to write results to; its extension selects the format and .gz or .zst the compression")
	f.StringVar(&o.format, "format", "", strings.Join(render.Formats(), ", ")+" (default by the extension of -o, else table)")
	addAddr(cmd, &o.addr)
	addData(cmd, &o.addr, true)
	return cmd
}

func runSQL(cmd *cobra.Command, o *sqlOptions, stdin *os.File) (err error) {
	var format render.Format
	if cmd.Flags().Changed("format") {
		if format, err = render.ParseFormat(o.format); err != nil {
			return err
		}
	}
	given := cmd.Flags().Changed("command")
	if given && o.file != "" {
		return errors.New("give statements with -c or a FILE, not both")
	}
	c, err := dialServer(cmd, o.addr)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	defer c.EndSession()
	script, interactive := o.commands, !given && o.file == "" && isTerminal(stdin)
	if !given && !interactive {
		if script, err = readScript(o.file, stdin); err != nil {
			return err
		}
	}
	s := shell.New(c, shell.Options{
		Format: format, Out: cmd.OutOrStdout(), Err: cmd.ErrOrStderr(), Fit: true,
		History: shell.DefaultHistory(), Pager: shell.DefaultPager(),
	})
	ctx := cmd.Context()
	if !interactive && !signal.Ignored(syscall.SIGHUP) {
		// A closed terminal must not leave a temporary file.
		var stop func()
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
		defer stop()
	}
	if o.output != "" && o.output != "-" {
		if err := s.SetOutput(o.output); err != nil {
			return err
		}
	}
	if interactive {
		err = s.Interactive(ctx, stdin)
	} else {
		err = s.Script(ctx, script)
	}
	return errors.Join(err, s.RollBack(ctx), s.Close(err == nil))
}

func readScript(path string, stdin *os.File) (string, error) {
	if path != "" && path != "-" {
		return shell.ReadScript(path)
	}
	data, err := io.ReadAll(stdin)
	if err != nil {
		return "", fmt.Errorf("reading standard input: %w", err)
	}
	return shell.DecodeScript("standard input", data)
}

func isTerminal(f *os.File) bool {
	return term.IsTerminal(int(f.Fd()))
}
