package main

import (
	"errors"

	"github.com/spf13/cobra"

	"skein/cmd/skein/internal/certs"
)

func newCerts() *cobra.Command {
	var o certs.Options
	cmd := &cobra.Command{
		Use:   "certs DIR",
		Short: "Make or renew a cluster's certificates",
		Long: "Makes what is missing of these folders in DIR, and never overwrites the authority or a key:\n\n" +
			"  ca       the authority; keep ca.key off the cluster's machines\n" +
			"  worker   for node_tls_* of all workers\n" +
			"  gateway  for node_tls_* of gateways and tools\n" +
			"  node-N   with --node: for node_tls_* of worker N alone\n" +
			"  server   with --host: for tls_cert and tls_key, which clients see\n\n" +
			"Each but ca holds ca.crt, tls.crt and tls.key, as kubectl create secret generic --from-file takes them.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return errors.New("name one directory, as in: skein admin certs certs --cluster prod")
			}
			o.Dir, o.Out = args[0], cmd.OutOrStdout()
			return certs.Make(o)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.Cluster, "cluster", "", "name of the cluster, empty for that of the certificates in DIR")
	f.StringSliceVar(&o.Hosts, "host", nil, "DNS names and IP addresses at which clients reach the gateways")
	f.UintSliceVar(&o.Nodes, "node", nil, "ids of workers that get a certificate of their own")
	f.IntVar(&o.Days, "days", 365, "how long the certificates are valid")
	f.BoolVar(&o.Renew, "renew", false, "sign all certificates in DIR again, with their keys and names")
	return cmd
}
