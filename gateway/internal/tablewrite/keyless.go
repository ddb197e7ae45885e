package tablewrite

import (
	"context"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/internal/metastore"
)

const (
	// runRows and runBytes bound a run. They equal a worker's limits for a segment, so the segments of a large table
	// hold consecutive rows, which makes zone maps effective.
	runRows  = 128 << 10
	runBytes = 64 << 20
	// assumedCompression estimates encoded bytes from bytes in memory.
	assumedCompression = 4
)

// keylessRun is a run of consecutive rows that go to one tablet of a keyless table.
type keylessRun struct {
	part  *writePart
	rows  int              // left in the run
	bytes int64            // left in the run
	asked int              // the most tablets that this write has asked for
	end   catalog.TabletID // the last tablet before Spread
}

// sendKeyless streams a batch, cutting it where runs end.
func (w *Writer) sendKeyless(ctx context.Context, b *columnar.Batch) error {
	width := batchutil.RowWidth(b.Cols...)
	for from := 0; from < b.Rows(); {
		if w.run.rows == 0 || w.run.bytes <= 0 {
			if err := w.rerouting(ctx, func() error { return w.openRun(ctx) }); err != nil {
				return err
			}
		}
		n, p := min(b.Rows()-from, w.run.rows), w.run.part
		if err := p.send(batchutil.SliceRows(b, from, from+n)); err != nil {
			return err
		}
		bytes := width * int64(n)
		p.sent = p.sent.Plus(metastore.Size{Rows: uint64(n), Bytes: encodedBytes(uint64(n), uint64(width), w.snap.TableSize(w.table.ID))})
		w.run.rows -= n
		w.run.bytes -= bytes
		from += n
	}
	return nil
}

// encodedBytes estimates the stored size of rows with some width in memory. Rows that compress worse than assumed would
// overfill their tablet, which a split must then copy. So the table's earlier rows count too, if there are enough.
func encodedBytes(rows, width uint64, table metastore.Size) uint64 {
	assumed := rows * width / assumedCompression
	if table.Bytes < runBytes || table.Rows == 0 {
		return assumed
	}
	return max(assumed, rows*min(width, table.Bytes/table.Rows))
}

// startRun adds tablets if the table needs more, and chooses the tablet for the next rows. small is set if these rows
// are the whole write.
func (w *Writer) startRun(ctx context.Context, small bool) {
	current := w.follow(w.cluster.Current())
	policy, automatic := w.snap.Meta.SpreadPolicy(w.table)
	if current && automatic {
		if want := w.wantedTablets(policy, metastore.Size{}); want > max(len(w.parts), w.run.asked) && w.mayAddTablets() {
			w.run.asked = want
			if err := w.addTablets(ctx, want); err != nil && ctx.Err() == nil {
				w.cfg.Logger.Warn("new tablets are not ready, the write continues without them", "table", w.table.QualifiedName(), "err", err)
			}
			current = w.follow(w.cluster.Current())
		}
	}
	named := w.txn.named
	if w.streaming() { // Only the first rows go to the anchor.
		named = nil
	}
	// A small UPDATE stays a commit of one tablet. After ALTER TABLE, workers
	// refuse new streams but serve the open ones.
	ordinal := w.chooseTablet(policy, small || !current, named)
	w.run.part = w.part(ordinal)
	segmentLeft := runRows - w.run.part.sent.Rows%runRows
	w.run.rows, w.run.bytes = int(policy.NextRun(w.tableSize(), w.tabletSize(ordinal).Rows, segmentLeft)), runBytes
}
