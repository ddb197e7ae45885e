package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"skein/cmd/skein/internal/mirror"
	"skein/internal/base/errtext"
	"skein/internal/cli/client"
)

func newMirror() *cobra.Command {
	var o mirror.Options
	var addr string
	var drop, verify bool
	cmd := &cobra.Command{
		Use:   "mirror postgres://USER@HOST/DATABASE --tables NAME,...",
		Short: "Copy tables from PostgreSQL, and follow their changes",
		Long: "Copies tables as of one snapshot, and then follows them by logical replication until it is stopped.\n" +
			"Transactions appear whole and in order. The same command continues after a stop or a crash.\n" +
			"PostgreSQL keeps its WAL for a stopped mirror, so remove one that is no longer needed with --drop.\n" +
			"Give PostgreSQL's password in PGPASSWORD or ~/.pgpass.",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			access, err := accessOf(cmd)
			if err != nil {
				return err
			}
			o.Dial = func() (*client.Client, error) { return client.DialAs(addr, access) }
			o.URL, o.FixedScale = args[0], cmd.Flags().Changed("numeric-scale")
			o.Log = func(line string) { cmd.PrintErrln(printable(line)) }
			o.Terminal = cmd.ErrOrStderr()
			if drop {
				return mirror.Drop(cmd.Context(), o)
			}
			if verify {
				return mirror.Verify(cmd.Context(), o, func(line string) { fmt.Fprintln(cmd.OutOrStdout(), printable(line)) })
			}
			return mirror.Run(cmd.Context(), o)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringArrayVar(&o.Tables, "tables", nil, "tables to mirror, as name, schema.name or schema.*, separated by commas")
	f.StringVar(&o.Name, "name", "main", "name of the mirror; its slot and publication are skein_mirror_NAME")
	f.StringVar(&o.Schema, "schema", "", "schema in Skein for all tables; by default each keeps the name of its schema")
	f.IntVar(&o.NumericScale, "numeric-scale", 19, "if given, store a numeric without a precision as DECIMAL(38,s) with these places")
	f.StringArrayVar(&o.Text, "text", nil, "columns to store as text, as table.column or schema.table.column, separated by commas")
	f.StringArrayVar(&o.Exclude, "exclude-columns", nil, "columns that must not leave PostgreSQL, named as for --text")
	f.StringArrayVar(&o.SortKeys, "sort-key", nil, "sort key of a table in Skein, such as events=tenant,ts; repeat it for more tables")
	f.StringVar(&o.Publication, "publication", "", "existing publication to use instead of the mirror's own; without --tables, all its tables")
	f.IntVar(&o.Parallel, "parallel", 4, "connections that copy a large table")
	f.BoolVar(&verify, "verify", false, "compare the tables with PostgreSQL by checksums, and name the keys that differ")
	f.BoolVar(&o.Once, "once", false, "only copy; needs no replication and leaves nothing in PostgreSQL")
	f.BoolVar(&o.Recopy, "recopy", false, "copy again, and replace the rows of the mirror's tables")
	f.BoolVar(&drop, "drop", false, "remove the slot, the publication and the position; the tables stay")
	f.StringVar(&o.Metrics, "metrics", "", "host:port to serve Prometheus metrics on, at /metrics")
	f.DurationVar(&o.Retry, "retry", 10*time.Minute, "how long to retry while PostgreSQL or Skein fails")
	addAddr(cmd, &addr)
	// The flag parser quotes a bad value, which may be the URL.
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error {
		return errors.New(errtext.WithoutURLs(err))
	})
	cmd.MarkFlagsMutuallyExclusive("drop", "once")
	cmd.MarkFlagsMutuallyExclusive("drop", "recopy", "verify")
	return cmd
}
