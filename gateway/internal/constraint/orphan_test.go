package constraint

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/gatewaytest"
	"skein/gateway/internal/stmtstate"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/planner"
)

// Another gateway has widened a foreign key and written a child, while the lease of this one is still valid.
func TestRemovedParentIsSoughtWithTheWidenedType(t *testing.T) {
	t.Parallel()
	f, pool := gatewaytest.NewCluster(t, 1), flightproto.NewPool()
	defer pool.Close()
	f.ChangeTable(func(table *catalog.Table) {
		table.Columns = append(table.Columns, catalog.Column{ID: 2, Name: "parent", Type: catalog.Integer})
		table.PrimaryKey, table.ForeignKeys = []int{0}, []catalog.ForeignKey{{Name: "k", Columns: []int{2}, ParentColumns: []int{1}}}
	})
	c := cluster.New(cluster.Config{Seeds: f.Addresses(), Pool: pool, WorkerLease: time.Minute, Now: time.Now, Logger: slog.New(slog.DiscardHandler)})
	c.Start()
	defer c.Close()
	f.Eventually("the metadata is known", func() bool { return c.Current().Version() > 0 })

	meta := c.Current().Meta
	w := Prepared{State: stmtstate.State{Writes: true}, Table: meta.Tables[0], Catalog: func() *metastore.MetaSnapshot { return c.Current().Meta }}
	var keys Keys
	keys.Add(&columnar.Batch{Len: 1, Cols: []*columnar.Vector{{Type: catalog.BigInt, Len: 1, Data: columnar.Bytes([]int64{1 << 40})}}}, []int{0})
	w.Pending.References.Remove(meta.ReferencesTo(w.Table.ID)[0], &keys)
	if err := c.Lease.Confirm(t.Context(), w.State); err != nil {
		t.Fatal(err)
	}
	f.ChangeTable(func(table *catalog.Table) {
		table.Columns = []catalog.Column{table.Columns[0], {ID: 2, Name: "parent", Type: catalog.BigInt}}
	})
	c.Clock.Observe(hlc.TimestampOf(time.Now().Add(400 * time.Millisecond))) // The prepare has come after the child.

	sought := errors.New("the children are sought")
	checker := Checker{Cluster: c, Queries: func(stmtstate.State) QueryFunc {
		return func(context.Context, planner.Node, Read, func(*columnar.Batch) error) error { return sought }
	}}
	if err := checker.validateReferences(t.Context(), w); !errors.Is(err, sought) {
		t.Errorf("the validation has not searched for children: %v", err)
	}
}
