package cluster

import (
	"context"
	"testing"
	"time"

	"skein/catalog"
	"skein/gateway/internal/gatewaytest"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// retirements take the name of the only table away at a timestamp.
var retirements = map[string]func(meta *metastore.MetaSnapshot, t catalog.Table, at uint64){
	"dropped": func(meta *metastore.MetaSnapshot, t catalog.Table, at uint64) {
		meta.Tables, meta.Retired = nil, []metastore.RetiredTable{{Table: &t}}
		meta.Retired[0].At = at
	},
	"renamed": func(meta *metastore.MetaSnapshot, t catalog.Table, at uint64) {
		meta.Histories = map[catalog.TableID]*catalog.History{t.ID: new(catalog.History).Superseded(&t, at)}
		t.Name, t.Defined = "former", at
		meta.Tables = []*catalog.Table{&t}
	},
	"dropped without history": func(meta *metastore.MetaSnapshot, _ catalog.Table, _ uint64) { meta.Tables = nil },
}

func TestCommitBeyondItsPermit(t *testing.T) {
	t.Parallel()
	for name, retire := range retirements {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := gatewaytest.NewCluster(t, 1)
			c := connect(t, f)
			meta := *f.Metadata.Load()
			table := meta.Tables[0]
			permit, err := c.Lease.PermitWrite(t.Context(), table)
			if err != nil {
				t.Fatal(err)
			}
			if err := c.Lease.Acknowledge(t.Context(), permit, permit.until+1); err != nil {
				t.Errorf("a late commit into a table that has not changed: %v", err)
			}
			at := c.Lease.closed.Load() + 1
			meta.Version++
			retire(&meta, *table, at)
			f.Metadata.Store(&meta)
			if err := c.Lease.renewals.ask(t.Context()); err != nil {
				t.Fatal(err)
			}

			if err := c.Lease.Acknowledge(t.Context(), permit, permit.until); err != nil {
				t.Errorf("a commit within the permit: %v", err)
			}
			if err := c.Lease.Acknowledge(t.Context(), permit, at-1); (err == nil) != (name != "dropped without history") {
				t.Errorf("a commit just before the change: %v", err)
			}
			if err := c.Lease.Acknowledge(t.Context(), permit, at); sqlstate.CodeOf(err) != sqlstate.UnknownTxnOutcome || retry.CanRerun(err) {
				t.Errorf("a commit after the change: %v", err)
			}
			if _, err := c.Lease.PermitWrite(t.Context(), table); !retry.NeedsReplan(err) {
				t.Errorf("a permit after the change: %v", err)
			}
		})
	}
}

func TestOnlyGatewayChecksLateCommits(t *testing.T) {
	t.Parallel()
	f := gatewaytest.NewCluster(t, 1)
	c := connect(t, f, func(cfg *Config) { cfg.Alone = true })
	meta := *f.Metadata.Load()
	table := meta.Tables[0]
	permit, err := c.Lease.PermitWrite(t.Context(), table)
	if err != nil {
		t.Fatal(err)
	}
	at := c.Clock.Now()
	meta.Version++
	retirements["renamed"](&meta, *table, at)
	f.Metadata.Store(&meta)
	if err := c.SyncVersion(t.Context(), meta.Version); err != nil {
		t.Fatal(err)
	}
	if c.Lease.AwaitLeases(t.Context()); c.Clock.Now() <= permit.until {
		t.Error("the rename is acknowledged before the permit has ended")
	}
	if err := c.Lease.Acknowledge(t.Context(), permit, permit.until); err != nil {
		t.Errorf("a commit within the permit: %v", err)
	}
	if err := c.Lease.Acknowledge(t.Context(), permit, max(at, permit.until+1)); sqlstate.CodeOf(err) != sqlstate.UnknownTxnOutcome {
		t.Errorf("a commit after the rename and the permit: %v", err)
	}
}

// loseQuorum returns when the lease has ended and the client knows why.
func loseQuorum(t *testing.T, f *gatewaytest.Cluster, c *Client) {
	t.Helper()
	f.NoQuorum.Store(true)
	f.Eventually("a read goes without the quorum", func() bool { return c.Lease.Confirm(t.Context(), stmtstate.None) == nil && c.Lease.Waived() > 0 })
}

func TestWriteWaitsForTheQuorum(t *testing.T) {
	t.Parallel()
	f := gatewaytest.NewCluster(t, 1)
	c := connect(t, f)
	table := c.Current().Meta.Tables[0]
	loseQuorum(t, f, c)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := c.Lease.Confirm(ctx, stmtstate.State{Writes: true}); sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
		t.Errorf("a write that its client gives up: %v", err)
	}
	f.NoQuorum.Store(false)
	if _, err := c.Lease.PermitWrite(t.Context(), table); err != nil {
		t.Errorf("the first write after the quorum's return: %v", err)
	}
}

func TestWriteIsRefusedWithoutAQuorum(t *testing.T) {
	testtier.Long(t) // It waits as long as an election may take.
	t.Parallel()
	f := gatewaytest.NewCluster(t, 1)
	c := connect(t, f)
	loseQuorum(t, f, c)
	if _, err := c.Lease.PermitWrite(t.Context(), c.Current().Meta.Tables[0]); sqlstate.CodeOf(err) != sqlstate.ConnectionFailure || retry.IsTransient(err) {
		t.Errorf("got %v", err)
	}
}

// A read of the time of the acknowledgement must find the table that has the write.
func TestWriteFollowsADefinitionAheadOfTheClock(t *testing.T) {
	withLease(t, func(t *testing.T, lease *Lease, group *fakeGroup) {
		committed, defined := lease.clock.Now(), time.Now().Add(closeAhead)
		table := &catalog.Table{ID: 1, Schema: "public", Name: "t", Defined: hlc.TimestampOf(defined)}
		group.latest.Store(newSnapshot(&metastore.MetaSnapshot{Keys: make([]catalog.SigningKey, 1), Tables: []*catalog.Table{table}}, nil))
		permit, err := lease.PermitWrite(t.Context(), table)
		if err != nil {
			t.Fatal(err)
		}
		if now := lease.clock.Now(); now <= table.Defined {
			t.Errorf("a transaction would commit at %d, below the definition at %d", now, table.Defined)
		}
		if err := lease.Acknowledge(t.Context(), permit, committed); err != nil || !time.Now().After(defined) {
			t.Errorf("acknowledged %v before the definition, with error %v", time.Until(defined), err)
		}
	})
}

func TestOnlyWritesToVisibleTablesDelayARename(t *testing.T) {
	table, now := &catalog.Table{ID: 1, Name: "t"}, hlc.TimestampOf(time.Now())
	renamed := newSnapshot(&metastore.MetaSnapshot{Tables: []*catalog.Table{{ID: 1, Name: "u"}}}, nil)
	for visible, meta := range map[bool]*metastore.MetaSnapshot{true: {Tables: []*catalog.Table{table}}, false: {Hidden: []metastore.HiddenTable{{Table: table}}}} {
		var permits localPermits
		permits.grant(meta, []*catalog.Table{table}, now)
		if wait := permits.outstanding(renamed, now); (wait > 0) != visible {
			t.Errorf("visible %t: the rename waits %v", visible, wait)
		}
	}
}
