package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"skein/cmd/skein/internal/shell"
	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/internal/cli/render"
)

func newAdmin() *cobra.Command {
	cmd := &cobra.Command{Use: "admin", Short: "Look after the cluster, running queries and a node's data"}
	cmd.AddCommand(newCheck(), newSalvage(), newRecover())
	cmd.AddCommand(newQueries(), newCancel(), newJobs(), newRotateKey(), newUser(), newCluster(), newCerts(), newBackupKey(), newUpgrade(), newSettings())
	cmd.AddCommand(newCheckConsistency())
	cmd.AddCommand(newPlacement()...)
	cmd.AddCommand(newReshape()...)
	return cmd
}

// withServer runs f with a connection to the gateway of --addr.
func withServer(cmd *cobra.Command, addr string, f func(*client.Client) error) (err error) {
	c, err := dialServer(cmd, addr)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	return f(c)
}

func newQueries() *cobra.Command {
	return newListing("queries", "List the statements that run on a gateway",
		"SELECT query_id, started, statement FROM skein.queries ORDER BY started")
}

func newJobs() *cobra.Command {
	return newListing("jobs", "List the cluster's jobs, the newest first",
		"SELECT job_id, kind, table_name, tablets, state, phase, owner_node, created, updated, note, error FROM skein.jobs ORDER BY job_id DESC")
}

// newListing makes a command that prints the result of a query.
func newListing(use, short, query string) *cobra.Command {
	var addr, format string
	cmd := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			f, err := render.ParseFormat(format)
			if err != nil {
				return err
			}
			return withServer(cmd, addr, func(c *client.Client) error {
				return shell.New(c, shell.Options{Format: f, Out: cmd.OutOrStdout(), Quiet: true}).Script(cmd.Context(), query)
			})
		},
	}
	addAddr(cmd, &addr)
	cmd.Flags().StringVar(&format, "format", string(render.Table), "how to print: "+strings.Join(render.Formats(), ", "))
	return cmd
}

func newCancel() *cobra.Command {
	var addr string
	cmd := &cobra.Command{
		Use:   "cancel QUERY-ID",
		Short: "Cancel a statement, whichever gateway runs it",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withServer(cmd, addr, func(c *client.Client) error {
				n, err := c.Exec(cmd.Context(), "CALL skein.cancel_query("+sqllex.QuoteString(args[0])+")")
				if err == nil && n == 0 {
					err = fmt.Errorf("no statement with the id %s runs on the gateway at %s, nor on the workers", args[0], addr)
				}
				return err
			})
		},
	}
	addAddr(cmd, &addr)
	return cmd
}
