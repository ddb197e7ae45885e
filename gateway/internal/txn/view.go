package txn

import (
	"context"
	"maps"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/stmtstate"
	"skein/planner"
)

// View is what a query needs to read in a transaction.
type View struct {
	Snapshot    uint64 // 0 if the query scans no stored table
	Uncommitted []*pb.Uncommitted

	written []*catalog.Table // with the tablets that Uncommitted names
}

// Check fails if a snapshot's tablets are not those of the view. Nothing keeps a tablet from splitting while the writes to it
// are on the gateway, and a plan for its successors would miss them.
func (v *View) Check(snap *cluster.Snapshot) error {
	for _, table := range v.written {
		if now, ok := snap.TableByID(table.ID); ok && now.Layout != table.Layout {
			return cluster.TabletsChanged(table)
		}
	}
	return nil
}

// View returns the snapshot and the uncommitted writes that a query must see. bind substitutes the values of the tree's
// parameters, and may be nil. at, if not 0, is read instead of the snapshot. verify checks the query's relations
// against the snapshot.
func (t *Transaction) View(ctx context.Context, state stmtstate.State, root planner.Node, bind planner.Binder, at uint64, verify func(at uint64) error) (view View, err error) {
	scans := storedScans(root, nil)
	if len(scans) == 0 {
		return view, nil
	}
	err = t.withStatementLock(ctx, state, func(ctx context.Context) error {
		buffered, err := view.showBuffers(ctx, t, scans, bind)
		if err != nil {
			return err
		}
		if err := t.Locks.reroute(ctx); err != nil {
			return err
		}
		view.Snapshot = at
		if at == 0 {
			if err := t.Catalog.checkDefinitions(scans, verify); err != nil {
				return err
			}
			for _, scan := range scans {
				t.Catalog.noteRead(scan.Table.ID)
			}
			view.Snapshot = t.Snapshot.At()
		}
		// A constraint is checked on the latest rows, and again by the commit. Only a violation is also looked up in the snapshot.
		if t.Snapshot.serializable() && view.Snapshot == t.Snapshot.At() {
			t.Reads.addScans(scans, bind)
		} else {
			t.Reads.noteLatest(scans)
		}
		for i, scan := range scans {
			if slices.ContainsFunc(scans[:i], func(s *planner.Scan) bool { return s.Table.ID == scan.Table.ID }) {
				continue
			}
			table := t.Catalog.current(scan.Table)
			all, err := t.Writes.of(table)
			if err != nil {
				return err
			}
			if len(all) > 0 {
				view.written = append(view.written, table)
			} else if !t.Catalog.created(table.ID) {
				continue
			}
			for _, tablet := range table.Tablets {
				u := uncommitted(all, tablet.ID)
				if t.Catalog.created(scan.Table.ID) { // It was filled after the snapshot, and nobody else writes to it.
					u.Snapshot = t.manager.cluster.Clock.Now()
				}
				u.Buffered = buffered[tablet.ID]
				if u.Snapshot != 0 || len(u.Subtransactions)+len(u.Deleted)+len(u.Buffered) > 0 {
					view.Uncommitted = append(view.Uncommitted, u)
				}
			}
		}
		return nil
	})
	return view, err
}

// storedScans lists the scans that read the transaction's snapshot. Historical reads do not.
func storedScans(n planner.Node, list []*planner.Scan) []*planner.Scan {
	if scan, ok := n.(*planner.Scan); ok && scan.Files == nil && !scan.Table.System && scan.Table.AsOf == 0 {
		list = append(list, scan)
	}
	for _, input := range n.Inputs() {
		list = storedScans(input, list)
	}
	return list
}

// showBuffers makes the buffered rows visible that some scans could find. It returns those that the query must carry, by
// tablet, and stages the others.
func (v *View) showBuffers(ctx context.Context, t *Transaction, scans []*planner.Scan, bind planner.Binder) (sent map[catalog.TabletID][]byte, _ error) {
	var sending []*catalog.Table
	for _, scan := range scans {
		if err := t.Catalog.use(scan.Table); err != nil {
			return nil, err
		}
		table := t.Catalog.current(scan.Table)
		all, err := t.Writes.buffersOf(table)
		switch {
		case len(all) == 0:
		case len(sending) < sentTables && maySend(table, scan, all):
			sending = append(sending, table)
		default:
			filter := compileFilter(scan, bind)
			err = t.Writes.flush(ctx, slices.DeleteFunc(all, func(w *tableWrites) bool { return !mayFind(scan, filter, w) })...)
		}
		if err != nil {
			return nil, err
		}
	}
	v.written = sending
	for _, table := range sending { // A later scan may have staged some of the rows.
		encoded, err := t.Writes.encodeOrStage(ctx, table)
		if err != nil {
			return nil, err
		}
		if sent == nil {
			sent = encoded
		} else {
			maps.Copy(sent, encoded)
		}
	}
	return sent, nil
}

// compileFilter returns nil if a scan has no filter that can be evaluated here. The scan will
// report an error.
func compileFilter(scan *planner.Scan, bind planner.Binder) *exec.Evaluator {
	filter := scan.Filter
	hidden := func(at int) bool { return scan.Projection[at] < 0 }
	if filter == nil || planner.IsVolatile(filter) || slices.ContainsFunc(planner.ColumnsOf(filter, len(scan.Projection)), hidden) {
		return nil
	}
	var err error
	if bind != nil {
		if filter, err = bind(filter); err != nil {
			return nil
		}
	}
	fields := make([]arrow.Field, len(scan.Projection))
	for i, ordinal := range scan.Projection {
		c := planner.ProjectedColumn(scan.Table, ordinal)
		fields[i] = arrow.Field{Name: c.Name, Type: catalog.PhysicalType(c.Type), Nullable: true}
	}
	eval, err := exec.Compile(filter, arrow.NewSchema(fields, nil))
	if err != nil {
		return nil
	}
	return eval
}

// mayFind reports whether a buffered row may pass a scan's filter, which is nil if it is unknown.
func mayFind(scan *planner.Scan, eval *exec.Evaluator, writes *tableWrites) bool {
	if eval == nil || scan.Table.Version != writes.table.Version {
		return true
	}
	return slices.ContainsFunc(writes.buffer, func(rows *columnar.Batch) bool {
		for from := 0; from < rows.Len; from += columnar.BatchRows {
			part := batchutil.SliceRows(rows, from, min(from+columnar.BatchRows, rows.Len))
			projected := &columnar.Batch{Len: part.Len, Cols: make([]*columnar.Vector, len(scan.Projection))}
			for i, ordinal := range scan.Projection {
				if ordinal < 0 {
					projected.Cols[i] = columnar.NewNull(catalog.BigInt, part.Len)
				} else {
					projected.Cols[i] = part.Cols[ordinal]
				}
			}
			if found, err := eval.Filter(projected, nil); err != nil || len(found) > 0 {
				return true
			}
		}
		return false
	})
}
