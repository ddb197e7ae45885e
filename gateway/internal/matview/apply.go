package matview

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/tablewrite"
	"skein/internal/exec/viewdelta"
	"skein/planner"
	"skein/sqlstate"
)

// diffRows is the size up to which a full refresh writes only the difference to a view's stored rows. That keeps the
// view's own changes few, but takes a join.
const diffRows = 100_000

var errMismatch = sqlstate.New(sqlstate.InternalError, "the stored rows do not match the changes")

func (p *pipeline) apply(ctx context.Context) error {
	ctx, p.next.Rows = p.asOwner(ctx), p.last.Rows
	switch p.next.Mode {
	case ModeUnchanged:
		return nil
	case ModeIncremental:
		plan := p.delta.Incremental(p.period())
		err := p.env.Tx.Write(ctx, p.env.State, func(ctx context.Context) error { return p.applyActions(ctx, plan) })
		p.next.Reason = whyChangesFailed(err)
		if p.next.Reason == "" || ctx.Err() != nil {
			return err
		}
		p.next.Mode = ModeFull
	}
	switch in := (viewdelta.Inputs{View: p.view, State: p.state}); {
	case p.last.Rows <= 0 || p.last.Rows > diffRows || p.recheck:
		return p.rebuild(ctx)
	case p.delta != nil && (p.next.StaleState || p.last.StaleState): // Such a state is too large to pass through the gateway.
		rows, err := p.rebuildState(ctx)
		if err != nil {
			return err
		}
		return p.applyActions(ctx, viewdelta.Replace(rows, in))
	case p.delta != nil:
		return p.applyActions(ctx, p.delta.Full(in))
	default:
		return p.applyActions(ctx, viewdelta.Recompute(p.source, in))
	}
}

// unavoidable has the classes and codes of the errors that no expression raises. They come from the cluster, from other
// sessions, or from a unique index of the view.
var unavoidable = []string{"08", "25", "28", "40", "53", "55", "57", "58", "XX", string(sqlstate.UniqueViolation), string(sqlstate.UndefinedTable)}

// whyChangesFailed returns the reason for a full refresh, or "" if that would not avoid an error. The changes have rows that
// are gone, and pair rows that never coexisted. The owner may have no right to see those, so the reason quotes no message.
func whyChangesFailed(err error) string {
	switch code := sqlstate.CodeOf(err); {
	case err == nil:
	case errors.Is(err, errMismatch):
		return errMismatch.Message
	case code == sqlstate.ObjectNotInState:
		return reasonHistory
	case retry.IsTransient(err), retry.CanRerun(err), cluster.IsLocked(err):
	case code == sqlstate.OutOfMemory, !slices.ContainsFunc(unavoidable, func(prefix string) bool { return strings.HasPrefix(string(code), prefix) }):
		return fmt.Sprintf("applying the changes has failed with SQLSTATE %s", code)
	}
	return ""
}

// rebuildState replaces all rows of each stage, unless the state is to be stale. It returns the query for the view's rows.
func (p *pipeline) rebuildState(ctx context.Context) (planner.Node, error) {
	switch {
	case p.next.StaleState:
		return p.delta.Query(), nil
	case p.delta == nil, p.delta.Stages() == 0 && !p.delta.ReadsClock():
		return p.source, nil
	}
	if err := p.deleteRows(ctx, p.state, viewdelta.StoredStages(p.state)); err != nil {
		return nil, err
	}
	for stage := range p.delta.Stages() {
		if _, err := p.insertRows(ctx, p.state, p.delta.StageRows(p.withNewTablets(p.state), stage+1)); err != nil {
			return nil, err
		}
	}
	return p.delta.Rows(p.withNewTablets(p.state)), nil
}

// rebuild replaces the state, and then all open rows of the view. The new rows go from worker to worker.
func (p *pipeline) rebuild(ctx context.Context) error {
	rows, err := p.rebuildState(ctx)
	if err != nil {
		return err
	}
	if err := p.deleteRows(ctx, p.view, viewdelta.OpenRowIDs(p.view)); err != nil {
		return err
	}
	p.next.Rows, err = p.insertRows(ctx, p.view, viewdelta.OpenRows(p.view, rows, 0))
	if err == nil && p.view.HasFrozenPeriods() {
		p.next.Rows, err = p.countRows(ctx, &planner.Scan{Table: p.withNewTablets(p.view), Alias: p.view.Name, Projection: []int{0}})
	}
	p.next.Wrote = p.last.Mode == "" || p.last.Rows+p.next.Rows > 0
	return err
}

func (p *pipeline) deleteRows(ctx context.Context, t *catalog.Table, ids planner.Node) error {
	return p.write(ctx, p.env.Tx, t, func(w *tablewrite.Writer) error {
		return p.query(ctx, p.env, ids, coordinator.Sink{Batch: w.Delete})
	})
}

func (p *pipeline) insertRows(ctx context.Context, t *catalog.Table, rows planner.Node) (int64, error) {
	return p.cfg.DML.Append(ctx, p.env, dml.Request{ID: cluster.NewID(), Analysis: p.analysis}, p.withNewTablets(t), rows)
}

// applyActions runs a plan of package viewdelta, and writes what its rows ask for.
func (p *pipeline) applyActions(ctx context.Context, plan planner.Node) error {
	return p.write(ctx, p.env.Tx, p.view, func(view *tablewrite.Writer) error {
		return p.write(ctx, p.env.Tx, p.state, func(state *tablewrite.Writer) error {
			to := &actionWriter{view: view, state: state}
			err := p.query(ctx, p.env, plan, coordinator.Sink{
				Analysis: p.analysis, Batch: func(rows *columnar.Batch) error { return to.write(ctx, rows) },
			})
			p.next.Wrote = view.Written()+view.Deleted() > 0
			p.next.Rows = p.last.Rows + view.Written() - view.Deleted()
			return err
		})
	})
}

// actionWriter passes each row of a plan of package viewdelta to the writer that its action names. A writer applies its
// deletes before its inserts, so their order does not matter to a unique index.
type actionWriter struct {
	view, state *tablewrite.Writer
	selections  [viewdelta.Mismatch + 1][]int32 // by action
}

func (w *actionWriter) write(ctx context.Context, rows *columnar.Batch) error {
	column, err := rows.Cols[viewdelta.ActionColumn].Flatten()
	if err != nil {
		return err
	}
	for i := range w.selections {
		w.selections[i] = w.selections[i][:0]
	}
	actions := columnar.Values[int32](column)
	_ = batchutil.EachRow(rows, func(row int) error {
		w.selections[actions[row]] = append(w.selections[actions[row]], int32(row))
		return nil
	})
	ids, stage := rows.Cols[viewdelta.TabletColumn:viewdelta.FirstValue], viewdelta.FirstValue+len(w.view.Table().Columns)
	for action, selection := range w.selections {
		if len(selection) == 0 {
			continue
		}
		if len(selection) == rows.Len && rows.Sel == nil {
			selection = nil
		}
		part := func(cols []*columnar.Vector) *columnar.Batch {
			return &columnar.Batch{Cols: cols, Len: rows.Len, Sel: selection}
		}
		switch action {
		case viewdelta.DeleteFromView:
			err = w.view.Delete(part(ids))
		case viewdelta.InsertIntoView:
			err = w.view.Write(ctx, part(rows.Cols[viewdelta.FirstValue:stage]))
		case viewdelta.DeleteFromState:
			err = w.state.Delete(part(ids))
		case viewdelta.InsertIntoState:
			err = w.state.Write(ctx, part(append([]*columnar.Vector{rows.Cols[stage], columnar.NewNull(catalog.Text, rows.Len)}, rows.Cols[stage+1:]...)))
		default:
			err = errMismatch
		}
		if err != nil {
			return err
		}
	}
	return nil
}
