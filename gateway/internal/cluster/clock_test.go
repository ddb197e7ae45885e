package cluster

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"skein/internal/base/hlc"
	"skein/internal/metastore"
)

func TestClockFollowsRegisteredWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClock(false, slog.New(slog.DiscardHandler))
		meta := &metastore.MetaSnapshot{Nodes: []metastore.NodeInfo{{ID: 1, FlightAddress: "worker", State: metastore.NodeActive}}}
		ahead := time.Now().Add(100 * time.Millisecond)
		if c.record(meta, "seed", ahead.UnixMicro(), c.monotonic()); c.Now() >= hlc.TimestampOf(ahead) {
			t.Error("the clock followed an address that no worker has registered")
		}
		if c.record(meta, "worker", ahead.UnixMicro(), c.monotonic()); c.Now() < hlc.TimestampOf(ahead) {
			t.Error("a read would lie below the worker's clock")
		}
		began, commit := time.Now(), hlc.TimestampOf(ahead.Add(20*time.Millisecond))
		cancelled, cancel := context.WithCancel(t.Context())
		cancel() // A statement that is cancelled after its commit still succeeds, so it must wait too.
		if c.AwaitVisible(cancelled, commit); time.Since(began) < 20*time.Millisecond || c.Now() <= commit {
			t.Errorf("the commit was acknowledged after %s of simulated time", time.Since(began))
		}
	})
}
