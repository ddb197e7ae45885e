package consensus

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/consensus/internal/consensustest"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

func TestMetaWatchAndSweep(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	ctx := consensustest.Context(t)
	m := c.nodes[1].Meta()
	now := time.Now()
	version := m.Local().Version
	if v, err := m.Watch(ctx, version, time.Millisecond); err != nil || v != version {
		t.Fatalf("watch without a change: %d, %v", v, err)
	}
	seen := make(chan uint64, 1)
	go func() {
		v, err := m.Watch(ctx, version, 0)
		if err != nil {
			v = 0
		}
		seen <- v
	}()
	for name, age := range map[string]time.Duration{"young": time.Hour, "old": 25 * time.Hour} {
		r := metastore.CreateTable{RequestID: name, Table: metastoretest.PlainTable(name, 1), Hidden: true, CreatedUnixMS: now.Add(-age).UnixMilli()}
		if _, err := m.CreateTable(ctx, r); err != nil {
			t.Fatal(err)
		}
	}
	if v := <-seen; v <= version {
		t.Fatalf("watch returned %d after %d", v, version)
	}
	if n, err := m.SweepHidden(ctx, now); err != nil || n != 1 {
		t.Fatalf("swept %d, %v", n, err)
	}
	if left := m.Local().Hidden; len(left) != 1 || left[0].Table.Name != "young" {
		t.Fatalf("left: %+v", left)
	}
	odd := metastoretest.PlainTable("odd", 1)
	odd.Columns[1].Type = arrow.PrimitiveTypes.Uint64
	if _, err := m.CreateTable(ctx, metastore.CreateTable{RequestID: "odd", Table: odd}); sqlstate.CodeOf(err) != sqlstate.FeatureNotSupported {
		t.Fatalf("a column type without SQL spelling: %v", err)
	}
	if _, err := m.Handle(ctx, "explode", nil); err == nil {
		t.Fatal("an unknown command was served")
	}
	if _, err := m.Handle(ctx, metastore.CallSnapshot, []byte(`{"stale":true} x`)); err == nil {
		t.Fatal("trailing bytes were accepted")
	}
	stopped, cancel := context.WithCancel(ctx)
	cancel()
	if _, err := m.Watch(stopped, 1<<40, 0); !errors.Is(err, context.Canceled) {
		t.Fatalf("cancelled watch: %v", err)
	}
}

// The meta group's leader drops the temporary tables of a gateway that never returns.
func TestSweepSessions(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	ctx, m, now := consensustest.Context(t), c.nodes[1].Meta(), time.Now()
	for gateway, until := range map[string]time.Time{"gone": now.Add(time.Second), "alive": now.Add(time.Hour)} {
		if _, err := m.LeaseGateway(ctx, metastore.LeaseGateway{RequestID: gateway, Gateway: gateway, UntilUnixMS: until.UnixMilli()}); err != nil {
			t.Fatal(err)
		}
		if _, err := m.CreateTable(ctx, metastore.CreateTable{RequestID: "t" + gateway, Table: metastoretest.TemporaryTable(gateway, gateway, "t")}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := m.SweepSessions(ctx, now.Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if tables := m.Local().Tables; len(tables) != 1 || tables[0].Temporary.Gateway != "alive" {
		t.Errorf("left: %v", tables)
	}
	if n, err := m.SweepSessions(ctx, now.Add(time.Minute)); n != 0 || err != nil {
		t.Errorf("swept %d again, %v", n, err)
	}
}
