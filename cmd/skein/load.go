package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"skein/cmd/skein/internal/load"
	"skein/internal/cli/client"
	"skein/internal/files/reader"
)

func newLoad(stdin *os.File) *cobra.Command {
	o := load.Options{Stdin: stdin}
	var addr, mode, onConflict, key, sortKey string
	var create bool
	var snapshot string
	cmd := &cobra.Command{
		Use:   "load FILE... --table NAME",
		Short: "Load CSV, JSON, Parquet, Arrow, Avro or Excel files, or a Delta or Iceberg table, into a table",
		Long: "Loads files into a table as one atomic write: all rows or none. FILE is a file, a folder, a glob, or - for\n" +
			"standard input. The folder of a Delta or Iceberg table gives its current rows. Columns are matched to the table's by name.\n" +
			"A ZIP archive is read like a folder.\n" +
			"The format, the compression, the encoding and the CSV dialect are detected; flags override them, and --dry-run\n" +
			"shows them. A new table gets a type only for a column in which no value loses information by it.\n" +
			"When the connection or the server fails, writes are repeated for --retry, and every row is stored once.\n" +
			"A write that creates or replaces its table is not repeated.",
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Paths = args
			if len(args) == 0 {
				if isTerminal(stdin) {
					return errors.New("name a file to load, or - for standard input")
				}
				o.Paths = []string{"-"}
			}
			access, err := accessOf(cmd)
			if err != nil {
				return err
			}
			o.Dial = func() (*client.Client, error) { return client.DialAs(addr, access) }
			o.Out, o.Status = cmd.OutOrStdout(), cmd.ErrOrStderr()
			if create {
				mode = string(client.CreateAppend)
			}
			o.Mode, err = client.ParseMode(mode)
			if err != nil {
				return err
			}
			o.OnConflict, err = client.ParseConflict(onConflict)
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("primary-key") {
				names, ok := reader.ParseNames(key)
				if !ok && key != "" {
					return fmt.Errorf("--primary-key is %q, but must be names separated by commas", key)
				}
				o.PrimaryKey = append([]string{}, names...)
			}
			if cmd.Flags().Changed("sort-key") {
				o.SortKey = &sortKey
			}
			if cmd.Flags().Changed("snapshot") {
				o.Snapshot = &snapshot
			}
			return load.Run(cmd.Context(), o)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&o.Table, "table", "", "table to load into, name or schema.name")
	f.BoolVar(&create, "create", false, "create the table where it is missing; the same as --mode create_append")
	f.StringVar(&mode, "mode", string(client.Append), "append, create, create_append or replace")
	f.StringVar(&key, "primary-key", "", "key columns of a table that is created or replaced, separated by commas")
	f.StringVar(&sortKey, "sort-key", "", "sort key of a table that is created or replaced, such as tenant,ts")
	f.StringVar(&onConflict, "on-conflict", string(client.FailOnConflict), "what to do with rows whose primary key is taken: error, ignore or replace")
	f.StringVar(&o.Rejects, "rejects", "", "load the good rows, and write the bad ones to this file with their reasons")
	f.BoolVar(&o.DryRun, "dry-run", false, "print the dialect and the DDL, check all rows, and store nothing")
	f.StringVar(&snapshot, "snapshot", "", "version of a Delta table, or snapshot id, tag or branch of an Iceberg table; the current one by default")
	for _, option := range reader.AllOptions() {
		flag := f.VarPF(&readingFlag{option, &o.Reading}, strings.ReplaceAll(option.Name, "_", "-"), "", option.Help)
		if option.Boolean {
			flag.NoOptDefVal, flag.DefValue = "true", "false"
		}
	}
	f.IntVar(&o.Workers, "workers", 0, "connections to load over, in writes of their own; 0 for one atomic write")
	f.IntVar(&o.BatchRows, "batch-rows", 256<<10, "rows of each write with --workers")
	f.DurationVar(&o.Retry, "retry", 2*time.Minute, "how long to retry when the connection or the server fails")
	f.StringVar(&o.Journal, "journal", "", "file to keep the load's progress in, so that the same command can resume it")
	f.BoolVarP(&o.Quiet, "quiet", "q", false, "show no progress")
	addAddr(cmd, &addr)
	addData(cmd, &addr, true)
	cmd.MarkFlagsMutuallyExclusive("create", "mode")
	return cmd
}

// readingFlag collects an option of package reader.
type readingFlag struct {
	option reader.Option
	all    *[][2]string
}

func (f *readingFlag) Set(value string) error {
	if value != "" || f.option.Name != "delimiter" { // an empty delimiter is the default
		*f.all = append(*f.all, [2]string{f.option.Name, value})
	}
	return nil
}

func (f *readingFlag) String() string { return "" }

func (f *readingFlag) Type() string {
	if f.option.Boolean {
		return "bool"
	}
	return "string"
}
