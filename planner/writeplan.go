package planner

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// TabletWrite is the operator that stages rows in a tablet.
type TabletWrite = physical.TabletWrite

// NewTablet stands for the tablet of a table that EXPLAIN does not create.
const NewTablet = physical.NewTablet

// WriteSchema returns the output schema of a TabletWrite: tablet, rows and segments.
func WriteSchema() *arrow.Schema { return physical.WriteSchema() }

// WriteTarget says where workers stage the rows of a plan.
type WriteTarget struct {
	Table *catalog.Table
	// Tablets receive the rows. A partitioned table needs all its tablets here. Those of
	// a keyless table take turns, in this order.
	Tablets []catalog.Tablet
	// RunRows is how many consecutive rows go to one tablet of a keyless table.
	RunRows uint32
	// MaxRows and MaxBytes are the bounds of each TabletWrite.
	MaxRows, MaxBytes uint64
}

// WriteEstimate describes the query of a write before its target is chosen.
type WriteEstimate struct {
	Rows, Bytes uint64
	// Fragments bounds the fragments of the plan, without the one per target tablet.
	Fragments int
	// NeedsCoordinator says that a part of the query cannot run on a worker.
	NeedsCoordinator bool
}

// EstimateWrite plans the query of a write to a table with so many tablets.
func EstimateWrite(ctx context.Context, d Description, tablets int, locator Locator, metadata Metadata) (WriteEstimate, error) {
	p, s, err := distribute(ctx, d, locator, metadata)
	if err != nil {
		return WriteEstimate{}, err
	}
	out := WriteEstimate{Rows: s.est.Rows, Bytes: s.est.Bytes, NeedsCoordinator: !p.leaveCoordinator(s, NewTablet)}
	p.narrow(s, tablets)
	for _, b := range p.fragments {
		if !b.fused {
			out.Fragments++
		}
	}
	return out, nil
}

// DistributeWrite is DistributeContext for a query whose rows workers stage in a table.
// The root receives only the results of the TabletWrite operators.
func DistributeWrite(ctx context.Context, d Description, to *WriteTarget, locator Locator, metadata Metadata) (*Plan, error) {
	p, s, err := distribute(ctx, d, locator, metadata)
	if err != nil {
		return nil, err
	}
	if len(to.Tablets) == 0 || !p.leaveCoordinator(s, to.Tablets[0].ID) {
		return nil, logical.Invalidf("workers cannot write this query to %d tablets", len(to.Tablets))
	}
	// A writer is never fused with a scan. The coordinator restarts a failed fragment
	// that reads no exchange, and that would stage its rows twice.
	out := &stage{schema: WriteSchema(), est: cost.Estimate{Rows: uint64(len(to.Tablets))}}
	for _, t := range to.Tablets {
		out.producers = append(out.producers, p.newFragment(physical.Assignment{Tablet: t.ID}, 1, 0))
	}
	p.wireWriters(s, out.producers, to)
	for _, b := range out.producers {
		b.push(&TabletWrite{Table: to.Table, Tablet: b.Assignment.Tablet, MaxRows: to.MaxRows, MaxBytes: to.MaxBytes})
	}
	return p.finish(d, p.gather(out)), nil
}

// leaveCoordinator moves the coordinator fragments of a stage next to a tablet. It
// reports false if one of them cannot move.
func (p *distributor) leaveCoordinator(s *stage, tablet catalog.TabletID) bool {
	for _, b := range s.producers {
		if !b.onCoordinator() {
			continue
		}
		if !p.movable(b) {
			return false
		}
		p.relocate(b, tablet)
	}
	return true
}

// wireWriters sends each row of a stage to the writer of its tablet.
func (p *distributor) wireWriters(s *stage, writers []*building, to *WriteTarget) {
	switch {
	case len(writers) == 1:
		p.wire(s, writers, physical.MergeExchange, nil, false)
		return
	case s.placedAs(to):
		for i := range writers {
			p.wire(&stage{producers: s.producers[i : i+1], schema: s.schema}, writers[i:i+1], physical.MergeExchange, nil, false)
		}
		return
	}
	s = p.narrow(s, len(writers))
	by, before := to.Table.Partitioning, len(p.edges)
	p.wire(s, writers, physical.HashRepartitionExchange, by.Columns, false)
	for i, e := range p.edges[before:] {
		e.ToWriter = true
		switch tablet := &to.Tablets[e.Partition]; by.Kind {
		case catalog.Hash, catalog.Tenant:
			e.Buckets, e.BucketLow, e.BucketHigh = by.Buckets, tablet.BucketLow, tablet.BucketHigh
		case catalog.Range, catalog.TimeRange:
			e.KeyLow = tablet.KeyLow
		default:
			e.RunRows = to.RunRows
			if s.est.Rows > uint64(to.RunRows) { // each producer starts at another tablet
				e.Partition = (e.Partition + i/len(writers)) % len(writers)
			}
		}
	}
}

// placedAs reports whether each producer has only rows of the target's tablet with the
// same index.
func (s *stage) placedAs(to *WriteTarget) bool {
	by := to.Table.Partitioning
	want := &placement{kind: by.Kind, buckets: by.Buckets, ranges: to.Tablets}
	var same []logical.JoinKey
	for _, c := range by.Columns {
		column := &to.Table.Columns[c]
		if column.Nullable { // an outer join makes NULL keys in any producer
			return false
		}
		want.columns, want.types = append(want.columns, []int{c}), append(want.types, column.Type)
		same = append(same, logical.JoinKey{Left: c, Right: c})
	}
	return len(s.producers) == len(to.Tablets) && s.placement.alignedWith(want, same) &&
		slices.EqualFunc(s.placement.types, want.types, func(a, b arrow.DataType) bool { return arrow.TypeEqual(a, b) })
}

// narrow merges the producers of a stage in groups, so that an exchange to so many
// writers stays within threshold.WriteExchanges.
func (p *distributor) narrow(s *stage, writers int) *stage {
	most := max(threshold.WriteExchanges.Int()/max(writers, 1), 1)
	if len(s.producers) <= most {
		return s
	}
	out := &stage{schema: s.schema, est: s.est}
	for group := range slices.Chunk(s.producers, (len(s.producers)+most-1)/most) {
		b := p.newFragment(group[0].Assignment, cost.CeilDiv(s.est.Rows, uint64(most)), 0)
		p.wire(&stage{producers: group, schema: s.schema}, []*building{b}, physical.MergeExchange, nil, false)
		out.producers = append(out.producers, b)
	}
	return out
}
