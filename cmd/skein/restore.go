package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"skein/cmd/skein/internal/backup"
	"skein/internal/cli/client"
)

func newRestore() *cobra.Command {
	var o backup.Options
	var tables []string
	var to string
	cmd := &cobra.Command{
		Use:   "restore SRC",
		Short: "Restore a backup, or some of its tables, into a running cluster",
		Long: "Checks the backup in SRC, a folder or s3://bucket/prefix, and loads it into a cluster of any size. The tables appear\n" +
			"together, once all are complete. Nothing that exists is overwritten without --replace. It needs a superuser.\n" +
			"With --to, it restores any moment that skein backup --follow has archived.",
	}
	f := cmd.Flags()
	f.StringVar(&to, "to", "", "moment to restore: latest, a time with its zone such as '2026-01-01 10:00:00+00', or an interval from now such as -10m")
	cmd.PreRunE = func(*cobra.Command, []string) (err error) {
		for _, name := range tables {
			t, err := client.ParseTable(name)
			if err != nil {
				return err
			}
			o.Tables = append(o.Tables, t)
		}
		switch {
		case f.Changed("to") && (f.Changed("manifest") || f.Changed("list")):
			return errors.New("--to chooses the backup itself, and cannot be combined with --manifest or --list")
		case f.Changed("to"):
			o.To, err = backup.ParseMoment(to, time.Now())
		case f.Changed("verify") && len(tables) > 0:
			return errors.New("--verify takes --table only with --to; without it, it checks all tables")
		}
		return err
	}
	f.StringArrayVar(&tables, "table", nil, "restore only this table or view, name or schema.name; may be repeated")
	f.StringVar(&o.Into, "into", "", "schema to restore the --table tables into, instead of their own")
	f.BoolVar(&o.Replace, "replace", false, "overwrite existing tables, views, sequences, users and settings of the same names")
	f.StringArrayVar(&o.KeepUsers, "keep-user", nil, "existing user whose password and attributes --replace leaves alone; may be repeated")
	f.BoolVar(&o.TakeOver, "take-over", false, "let the restored cluster add its backups to SRC, in place of the cluster that it replaces; only after a restore of the whole backup")
	f.BoolVar(&o.ContinueOnError, "continue-on-error", false, "skip the tables that cannot be restored and what depends on them, list them, and exit with 1")
	f.BoolVar(&o.WithoutTTL, "without-ttl", false, "restore the tables without their ttl, so that expired rows stay")
	withBackupFlags(cmd, &o, func(ctx context.Context, o backup.Options) error {
		if o.Into != "" && len(tables) == 0 {
			return errors.New("--into needs --table")
		}
		if o.Into != "" {
			schema, err := client.ParseTable(o.Into)
			if err != nil || schema.Schema != "" {
				return fmt.Errorf("--into %q is not the name of a schema; put a name with dots or quotes in double quotes", o.Into)
			}
			o.Into = schema.Name
		}
		return backup.Restore(ctx, o)
	})
	cmd.MarkFlagsMutuallyExclusive("list", "table")
	cmd.MarkFlagsMutuallyExclusive("verify", "list", "continue-on-error")
	cmd.MarkFlagsMutuallyExclusive("verify", "list", "without-ttl")
	return cmd
}
