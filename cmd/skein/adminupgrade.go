package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"skein/internal/cli/client"
	"skein/sql/bind"
)

func newUpgrade() *cobra.Command {
	cmd := &cobra.Command{Use: "upgrade", Short: "Follow a rolling upgrade, and finalize it"}
	cmd.AddCommand(newFinalize(), newListing("status", "Show the versions of the cluster, its workers and its gateways",
		"SELECT role, node_id, address, build, version, active_version, state, last_seen FROM skein.versions ORDER BY node_id, address"))
	return cmd
}

func newFinalize() *cobra.Command {
	var addr string
	cmd := &cobra.Command{
		Use:   "finalize",
		Short: "Turn on the formats of the new release, after which no node can go back",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withServer(cmd, addr, func(c *client.Client) error {
				finalized, err := c.Exec(cmd.Context(), fmt.Sprintf("CALL %s()", bind.FinalizeUpgrade))
				if err != nil {
					return err
				}
				outcome := "the upgrade is finalized"
				if finalized == 0 {
					outcome = "there is nothing to finalize: no node is newer than the cluster's active version"
				}
				_, err = fmt.Fprintln(cmd.OutOrStdout(), outcome)
				return err
			})
		},
	}
	addAddr(cmd, &addr)
	addData(cmd, &addr, false)
	return cmd
}
