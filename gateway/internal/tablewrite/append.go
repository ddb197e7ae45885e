package tablewrite

import (
	"context"
	"math"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sqlstate"
)

// With one worker, a scan reads the tablets of a keyless table one after the other. Writes therefore append to the last
// tablet, and add another when that is full.

// maxEmptyTablets bounds the tablets that reloads of a truncated table leave behind. Such a table then grows by splits,
// whose tablets are merged again.
const maxEmptyTablets = 64

// wantedTablets returns how many tablets a keyless table should have for some more rows.
func (l *layout) wantedTablets(policy metastore.SpreadPolicy, incoming metastore.Size) int {
	if !l.snap.KeepsOrder() {
		return policy.KeylessTablets(l.occupiedSize(policy).Plus(incoming))
	}
	last := l.tabletSize(len(l.parts) - 1)
	if policy.KeylessTablets(last.Plus(incoming)) == 1 || len(l.parts) > maxEmptyTablets && l.tabletSize(maxEmptyTablets-1).Rows == 0 {
		return len(l.parts)
	}
	want := len(l.parts) + policy.KeylessTablets(incoming)
	if last.Rows == 0 {
		want--
	}
	return min(want, metastore.MaxTablets)
}

// awaitLastTablet waits until a write may use the last tablet. That needs a status of the worker, which a gateway lacks
// just after its start. Rows in an earlier tablet would be out of order.
func (w *Writer) awaitLastTablet(ctx context.Context, timeout time.Duration) error {
	if len(w.parts) == 1 || !w.table.Keyless() || !w.snap.KeepsOrder() {
		return nil
	}
	for began := time.Now(); w.snap.FencedVersion(w.table) < w.table.LastAdded(); retry.Sleep(ctx, statusPause) {
		switch {
		case ctx.Err() != nil:
			return retry.Cause(ctx, ctx.Err())
		case time.Since(began) > timeout:
			return sqlstate.New(sqlstate.ConnectionFailure, "the worker has not reported the tablets of table %s", w.table.QualifiedName()).
				WithHint("Nothing was written. Check that the worker runs, and repeat the statement.")
		case !w.follow(w.cluster.Monitor.Polled(ctx)):
			return cluster.TabletsChanged(w.table)
		}
	}
	return nil
}

// These pace and bound the waits for the workers' status.
const (
	statusPause        = 5 * time.Millisecond
	longestStatusPause = 100 * time.Millisecond
	statusTimeout      = 30 * time.Second
)

// skipsAnchor reports whether the first rows of a named write must go to another tablet than its anchor: to keep their
// order, or to keep the bounds of an old tablet. The anchor then takes part without rows, so that another sending meets the
// write there even if it decides otherwise.
func (w *Writer) skipsAnchor() bool {
	if w.txn.named == nil || w.streaming() || !w.table.Keyless() {
		return false
	}
	anchor, ok := w.txn.named.anchor(w.snap.Meta, w.table, w.snap.FencedVersion(w.table))
	if !ok {
		return false
	}
	if w.snap.KeepsOrder() {
		return anchor != w.lastTablet(false)
	}
	policy, _ := w.snap.Meta.SpreadPolicy(w.table)
	return w.isOld(policy, anchor)
}

// openRun starts a run of a streamed write.
func (w *Writer) openRun(ctx context.Context) error {
	if w.startRun(ctx, false); w.skipsAnchor() {
		w.run.part.mayBeEmpty = true
		if err := w.openStream(ctx, w.run.part); err != nil {
			return err
		}
		w.startRun(ctx, false)
	}
	return w.openStream(ctx, w.run.part)
}

// lastTablet is chooseTablet for one worker.
func (l *layout) lastTablet(stay bool) int {
	fenced, last := l.snap.FencedVersion(l.table), 0
	for i, t := range slices.Backward(l.table.Tablets) {
		if t.Added > fenced {
			continue
		}
		if stay && l.parts[i].participates() {
			return i
		}
		last = max(last, i)
	}
	return last
}

// appendTarget lets a delegated write fill the tablets that were added for it, or else the last one. end was the last
// one before that, and takes part if it is empty.
func (l *layout) appendTarget(to *planner.WriteTarget, end catalog.TabletID, rows uint64) {
	last := l.lastTablet(false)
	first := slices.IndexFunc(l.table.Tablets[:last], func(t catalog.Tablet) bool { return t.ID == end })
	if first < 0 {
		first = last
	} else if l.tabletSize(first).Rows > 0 {
		first++
	}
	to.Tablets, to.InOrder = l.table.Tablets[first:last+1], true
	to.RunRows = uint32(min(rows/uint64(len(to.Tablets))+1, math.MaxInt32))
}
