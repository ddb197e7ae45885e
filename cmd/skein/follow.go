package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"skein/cmd/skein/internal/backup"
	"skein/cmd/skein/internal/follow"
	"skein/internal/cli/client"
)

// followPingTimeout is the silence after which a follower leaves a gateway.
const followPingTimeout = 10 * time.Second

// followFlags are the flags of skein backup --follow.
type followFlags struct {
	on bool
	follow.Options
}

func addFollow(cmd *cobra.Command) *followFlags {
	o, f := &followFlags{Options: follow.Options{BaseEvery: 24 * time.Hour, VerifyEvery: 24 * time.Hour}}, cmd.Flags()
	f.BoolVar(&o.on, "follow", false, "keep running, and archive all later changes for skein restore --to; --addr may then list gateways, separated by commas")
	f.DurationVar(&o.Interval, "interval", 4*time.Second, "with --follow, how often to archive the changes")
	f.Var((*backup.Period)(&o.BaseEvery), "base-every", "with --follow, how often to take a new base backup, such as '12 hours'")
	f.Var(backup.Retention{Period: (*backup.Period)(&o.VerifyEvery)}, "verify-every",
		"with --follow, the longest pause between two checks of all kept files")
	f.BoolVar(&o.NewBase, "new-base", false, "with --follow, take a base backup at the start, as after --verify has found damage")
	f.StringVar(&o.Metrics, "metrics", "", "with --follow, host:port to serve /metrics and /healthz on")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { return o.check(cmd) }
	return o
}

func (o *followFlags) check(cmd *cobra.Command) error {
	for _, name := range []string{"interval", "base-every", "verify-every", "new-base", "metrics"} {
		if !o.on && cmd.Flags().Changed(name) {
			return fmt.Errorf("--%s needs --follow", name)
		}
	}
	for _, name := range []string{"verify", "list", "manifest", "data"} {
		if o.on && cmd.Flags().Changed(name) {
			return fmt.Errorf("--follow cannot be combined with --%s", name)
		}
	}
	switch {
	case o.on && cmd.Flags().Changed("keep"):
		return errors.New("--follow cannot be combined with --keep; use --keep-for")
	case o.Interval < 10*time.Millisecond || o.Interval > 5*time.Minute: // The cluster holds history for 10 minutes after a poll.
		return errors.New("--interval must be between 10ms and 5m")
	}
	return nil
}

func (o *followFlags) run(cmd *cobra.Command, addresses string, b backup.Options) (err error) {
	for address := range strings.SplitSeq(addresses, ",") {
		if address = strings.TrimSpace(address); address == "" {
			return fmt.Errorf("--addr %q has an empty address", addresses)
		}
		o.Gateways = append(o.Gateways, address)
	}
	o.Dial, err = gatewayDialer(cmd, o.Gateways)
	if err != nil {
		return err
	}
	var printing sync.Mutex
	o.Backup, o.Log = b, func(line string) {
		printing.Lock()
		defer printing.Unlock()
		cmd.PrintErrln(printable(line))
	}
	return follow.Run(cmd.Context(), o.Options)
}

// gatewayDialer returns a function that connects to one of some addresses. It reads the credentials again each time,
// so that they can be rotated, but asks for a password only once.
func gatewayDialer(cmd *cobra.Command, addresses []string) (func(string) (*client.Client, error), error) {
	first, err := accessAt(cmd, addresses[0])
	if err != nil {
		return nil, err
	}
	fixed := first.User != "" && !isRegularFile(cmd.Flags().Lookup("password-file").Value.String())
	dial := func(address string) (_ *client.Client, err error) {
		access := first
		if !fixed {
			if access, err = accessAt(cmd, address); err != nil {
				return nil, err
			}
		}
		access.PingTimeout = followPingTimeout
		return client.DialAs(address, access)
	}
	for _, address := range addresses { // A malformed one must not wait for the day on which it is needed.
		c, err := dial(address)
		if err != nil {
			return nil, err
		}
		c.Close()
	}
	return dial, nil
}

// isRegularFile is false for a pipe, which can be read only once.
func isRegularFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
