package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"skein/internal/cli/client"
)

func newRotateKey() *cobra.Command {
	var addr string
	cmd := &cobra.Command{
		Use:   "rotate-key",
		Short: "Have the nodes of a cluster sign with a new key",
		Long: "Replaces the key with which gateways sign their requests to workers. Running statements continue:\n" +
			"signatures of the old key stay valid until they expire, within a day.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withServer(cmd, addr, func(c *client.Client) error {
				if _, err := c.Exec(cmd.Context(), "CALL skein.rotate_key()"); err != nil {
					return err
				}
				_, err := fmt.Fprintln(cmd.OutOrStdout(), "the cluster signs with a new key")
				return err
			})
		},
	}
	addAddr(cmd, &addr)
	return cmd
}
