package matview

import (
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/rollup"
	"skein/gateway/internal/txn"
	"skein/planner"
)

// Late counts the rows that were inserted into the frozen periods of a rollup, updated there, or moved out of them.
type Late struct {
	Rows int64 `json:"rows,omitempty"`
	// Partial says that some changes could not be read, so Rows is a lower bound.
	Partial bool `json:"partial,omitempty"`
	// The next refresh counts the rows that Tables have received after the timestamp Since, for periods below Before.
	// Before lags if a refresh has read its transaction's own rows, which commit after Since.
	Since  uint64            `json:"since"`
	Before time.Time         `json:"before,omitzero"`
	Tables []catalog.TableID `json:"tables"`
}

// saveCheckpoint keeps the checkpoint of a rollup whose state table is about to be replaced.
func (p *pipeline) saveCheckpoint(ctx context.Context) error {
	if !p.view.IsRollup() {
		return nil
	}
	found, err := p.checkpointsOrPlaceholders(ctx, txn.Env{State: p.env.State}, 0, []*catalog.Table{p.view})
	p.former = found[p.id]
	return err
}

// countLate is a step for rollups.
func (p *pipeline) countLate(ctx context.Context) error {
	if p.periods == nil {
		return nil
	}
	last, f := p.last.Late, p.view.Freeze()
	if last.Since == 0 {
		last = p.former.Late
	}
	if last.Since == 0 {
		last = Late{Rows: f.LateRows, Before: f.Before}
	}
	if movedByUser := f.Cutoff.IsZero(); movedByUser {
		last.Before = f.Before
	}
	next := Late{Rows: last.Rows, Partial: last.Partial, Since: p.env.Tx.Snapshot.At(), Before: f.Before}
	owner := p.cfg.Transactions.Catalog(p.env.Tx).AccessOf(p.view.ACL.OwnerName())
	for _, t := range p.periods.Tables() {
		switch next.Tables = append(next.Tables, t.ID); {
		case last.Before.IsZero() || last.Since >= next.Since:
		case !slices.Contains(last.Tables, t.ID) || owner.HidesRows(t): // The count must not reveal hidden rows.
			next.Partial = true
		default:
			rows, err := p.countRows(ctx, lateRows(t.At(next.Since).ChangesSince(last.Since), t.PrimaryKey, p.periods.Frozen(t.ID, last.Before), p.periods.Open(t.ID)))
			if err != nil && whyChangesFailed(err) == "" {
				return err
			}
			next.Rows, next.Partial = next.Rows+rows, next.Partial || err != nil
		}
	}
	p.next.Late = next
	return nil
}

// lateRows returns the new rows of frozen periods, and the rows that have moved from there to an open one. Only a primary
// key tells such a move from expiry.
func lateRows(changes *catalog.Table, key []int, frozen, open planner.Expr) planner.Node {
	arrived := changedRows(changes, "insert", frozen)
	if len(key) == 0 {
		return arrived
	}
	moved := &planner.Join{Kind: planner.SemiJoin, Left: changedRows(changes, "delete", frozen), Right: changedRows(changes, "insert", open)}
	for _, at := range key {
		moved.On = append(moved.On, planner.JoinKey{Left: at, Right: at})
	}
	return &planner.Union{Branches: []planner.Node{arrived, moved}}
}

func changedRows(changes *catalog.Table, kind string, condition planner.Expr) planner.Node {
	scan := rollup.Scan(changes, planner.ChangeColumn)
	isOfKind := &planner.Call{Func: "=", DataType: catalog.Boolean, Null: true, Args: []planner.Expr{
		planner.ColumnOf(scan.Schema(), len(changes.Columns)), &planner.Literal{Value: kind, DataType: catalog.Text},
	}}
	return &planner.Filter{Input: &planner.Filter{Input: scan, Predicate: isOfKind}, Predicate: condition}
}

func (p *pipeline) countRows(ctx context.Context, rows planner.Node) (n int64, err error) {
	count := &planner.Aggregate{Input: rows, Calls: []planner.AggCall{{Func: planner.Count, Arg: -1, DataType: catalog.BigInt, Name: "count"}}}
	err = p.query(ctx, p.env, count, coordinator.Sink{Batch: func(b *columnar.Batch) error {
		b, err := batchutil.Compact(b)
		if err == nil && b.Len > 0 {
			n = columnar.Values[int64](b.Cols[0])[0]
		}
		return err
	}})
	return n, err
}
