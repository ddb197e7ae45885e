package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/spf13/cobra"

	"skein/cmd/skein/internal/app"
	"skein/internal/cli/client"
	"skein/internal/cli/config"
	"skein/internal/cli/embedded"
	"skein/sqlstate"
)

func newEmbedded() *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use:   "embedded --data DIR",
		Short: "Serve a database to the programs of this user that have it open",
		Long: "Clients start this command; use skein sql --data DIR, or skein.connect(path=DIR) in Python.\n" +
			"It prints the socket of the directory's server as JSON, and is that server unless there is one. It ends with its last client.",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			starter, err := embedded.Detach()
			if err != nil {
				return err
			}
			c, unknown, err := config.LoadEmbedded(data, os.Environ())
			if err != nil {
				err = sqlstate.New(sqlstate.InvalidParameter, "%w", err)
			} else {
				err = app.RunEmbedded(cmd.Context(), c, version(), starter, func(w io.Writer) *slog.Logger { return newLogger(w, &c.Process, unknown) })
			}
			if err != nil {
				starter.Fail(err)
			}
			return err
		},
	}
	cmd.Flags().StringVar(&data, "data", "", "data directory, or "+embedded.InMemory)
	return cmd
}

// causeTimeout is how long a command that has lost its embedded server waits for the cause.
const causeTimeout = 5 * time.Second

// addData adds the flag --data to a command that has its RunE and the flags of addAddr. With that flag,
// the command runs with addr set to the directory's embedded server.
func addData(cmd *cobra.Command, addr *string, create bool) {
	usage := "database directory to open instead of --addr; needs no running server"
	if create {
		usage = "database directory to open or create instead of --addr, or " + embedded.InMemory + "; needs no running server"
	}
	data := cmd.Flags().String("data", "", usage)
	for _, flag := range []string{"addr", "tls-ca", "insecure", "user", "password-file", "token-file"} {
		cmd.MarkFlagsMutuallyExclusive("data", flag)
	}
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed("data") {
			return run(cmd, args)
		}
		if !create {
			if entries, err := os.ReadDir(*data); len(entries) == 0 {
				return errors.Join(fmt.Errorf("there is no database in %s", *data), err)
			}
		}
		binary, err := os.Executable()
		if err != nil {
			return fmt.Errorf("finding the server's program: %w", err)
		}
		lease, err := embedded.Open(cmd.Context(), binary, *data)
		if err != nil {
			return err
		}
		*addr = client.UnixScheme + lease.Flight
		return whileLeased(cmd, lease, func() error { return run(cmd, args) })
	}
}

// whileLeased calls run and then closes the lease. If the server exits first, the command is cancelled and fails with
// the cause.
func whileLeased(cmd *cobra.Command, lease *embedded.Lease, run func() error) error {
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	cmd.SetContext(ctx)
	go func() {
		<-lease.Ended()
		cancel()
	}()
	err := run()
	if _, lost := errors.AsType[*client.UnreachableError](err); lost {
		select {
		case <-lease.Ended():
		case <-time.After(causeTimeout):
		}
	}
	select {
	case <-lease.Ended():
		_ = lease.Close() // Close would only repeat the cause.
		return exitError{exitUnreachable, lease.Cause()}
	default:
		return errors.Join(err, lease.Close())
	}
}
