package storage

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/batchsize"
	"skein/sqlstate"
	"skein/storage/internal/chunks"
	"skein/storage/internal/command"
	"skein/storage/internal/compaction"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Copy copies a tablet into the targets of a split or merge, as a sequence of Adopt commands. The first round copies
// all rows. Each later round copies the rows, tombstones and transaction outcomes that were added since. Rows get new
// RowIDs in their stored order, except that those of a sorted run's member are grouped by commit. The rows of history
// segments come first, as deleted rows, which the targets' compaction moves out again.
//
// A round reads a pinned view, so writes and compaction continue. The Copy predicts the RowIDs in the targets, to
// address later tombstones, so each target must apply every step once and in order. Outcomes are copied so that a
// retried commit stays idempotent on a target. A Copy is not safe for concurrent use, and must be released.
type Copy struct {
	source   *Tablet
	splitter *catalog.Splitter
	next     []uint64
	since    uint64
	// A keyless split gives run live rows to each target in order, and deals deleted rows round-robin. A split at a
	// position assigns firstRun rows to the first target, and run rows to the second.
	run, assigned, assignedDeleted uint64
	firstRun                       uint64

	cut         cutoffs // of the current round
	horizon     uint64  // that the targets need
	sentHorizon uint64  // the horizon last sent to the targets

	pin     *copyPin
	views   []*view // the pinned views of earlier rounds that routes reads
	routes  copyRoutes
	live    uint64 // the rows that are live in the targets
	targets []*copyTarget
	emit    func(CopyStep) error
}

// CopyStep is one Adopt for one target. The caller sets its Txn, and its Inline or Segments if Segment is not nil.
type CopyStep struct {
	Target  int
	Segment *segment.Segment
	Adopt   command.Adopt
}

// CopyRound is what a round of a Copy has found.
type CopyRound struct {
	Applied uint64 // the source's log index that the targets now reflect
	Rows    uint64 // copied
	Marks   uint64
}

// copyPin is a pinned view with the counters that belong to it.
type copyPin struct {
	view      *view
	nextRow   uint64
	finished  uint64 // number of the next finished transaction
	forgotten uint64
	commits   map[string]CommitRecord
	routed    bool // see Copy.views
}

// copyInput is a segment while its rows are being copied.
type copyInput struct {
	*copiedSegment
	entry      *manifest.Entry
	table      *catalog.Table // of the columns that the segment has
	columns    []*columnar.Vector
	born, died []uint64 // by row; see rowTimes
}

// copyTarget gathers rows for one segment of a target.
type copyTarget struct {
	index   int
	table   *catalog.Table // of the columns that the rows have
	columns []int          // their ids
	batches []*columnar.Batch
	rows    int
	bytes   int64 // of batches
	first   uint64
	times   []command.RowTime
	dead    []command.RowTime
}

// copyBytes bounds the decoded rows that all targets of a Copy gather together.
const copyBytes = 64 << 20

// NewCopy returns a Copy of the tablet. next holds the next RowID of each target: one per part of the splitter, or one
// if the splitter is nil. The copies of a merge share that slice, so their rounds must not overlap. History up to since
// is not copied, and the targets will refuse reads below it. See HistoryStart.
func (t *Tablet) NewCopy(splitter *catalog.Splitter, next []uint64, since uint64) *Copy {
	c := &Copy{source: t, splitter: splitter, next: next, since: since, horizon: since}
	c.run = max((t.Rows()+uint64(len(next))-1)/uint64(len(next)), 1)
	c.firstRun = c.run
	if splitter != nil && len(splitter.Columns) == 0 && splitter.Bucket > 0 && len(next) == 2 {
		c.firstRun = max(t.Rows()*uint64(min(splitter.Bucket, splitPositions))/splitPositions, 1)
		c.run = max(t.Rows(), c.firstRun+1) - c.firstRun
	}
	for i := range next {
		c.targets = append(c.targets, &copyTarget{index: i})
	}
	return c
}

// Release unpins the source's data.
func (c *Copy) Release() {
	c.replacePin(nil)
	for _, v := range c.views {
		c.source.unpin(v)
	}
	c.views = nil
}

func (c *Copy) replacePin(now *copyPin) {
	if c.pin != nil && c.pin.routed {
		c.views = append(c.views, c.pin.view)
	} else if c.pin != nil {
		c.source.unpin(c.pin.view)
	}
	c.pin = now
}

// Round calls emit, in order, with the changes since the previous round.
func (c *Copy) Round(ctx context.Context, emit func(CopyStep) error) (CopyRound, error) {
	now, outcomes, err := c.take()
	if err != nil {
		return CopyRound{}, err
	}
	c.emit, c.horizon = emit, max(c.horizon, now.view.horizon)
	done := CopyRound{Applied: now.view.applied}
	before := c.pin
	err = func() error {
		from := uint64(0)
		if before != nil {
			from = before.nextRow
		}
		var known bool
		c.cut, known = c.source.expiry.cutoffs(c.source.Table())
		if !known {
			return c.errBehind()
		}
		marks := make(copyMarks, len(c.targets))
		if err := c.newHistory(ctx, now.view, from, marks, &done); err != nil {
			return err
		}
		if err := c.newRows(ctx, now, from, &done); err != nil {
			return err
		}
		if before != nil {
			if err := c.newMarks(ctx, before.view, now.view, from, marks, &done); err != nil {
				return err
			}
		}
		return c.emitOutcomes(now, outcomes)
	}()
	if err != nil {
		c.source.unpin(now.view)
		return done, fmt.Errorf("copying tablet %d: %w", c.source.id, err)
	}
	c.replacePin(now)
	return done, nil
}

// take pins the current state and lists the outcomes since the last round.
func (c *Copy) take() (*copyPin, []command.FinishedTxn, error) {
	t := c.source
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	if err := t.Err(); err != nil {
		return nil, nil, err
	}
	rs := &t.state.replicated
	known := uint64(0)
	if c.pin != nil {
		known = c.pin.finished
	}
	count := min(rs.counters.finished-known, uint64(len(rs.order)))
	outcomes := make([]command.FinishedTxn, 0, count)
	for _, id := range rs.order[uint64(len(rs.order))-count:] {
		outcomes = append(outcomes, command.FinishedTxn{Txn: id, Result: rs.finished[id].Result, Stamp: rs.finished[id].stamp})
	}
	return &copyPin{
		view: t.views.pin(), nextRow: rs.counters.nextRow, finished: rs.counters.finished, forgotten: rs.evictedStamp, commits: maps.Clone(rs.commits),
	}, outcomes, nil
}

func (c *Copy) errBehind() error {
	return sqlstate.New(sqlstate.SerializationFailure, "the replica of tablet %d does not know all columns of its rows yet", c.source.id).
		WithHint("Split or merge it again.")
}

// newHistory processes the history segments that are new since the last round. It copies the rows with ids of at least
// from, and collects tombstones for the others.
func (c *Copy) newHistory(ctx context.Context, v *view, from uint64, marks copyMarks, done *CopyRound) error {
	seen := map[uint64]bool{}
	if c.pin != nil && c.pin.view.instance == v.instance {
		for _, h := range c.pin.view.history.segments {
			seen[h.ID] = true
		}
	}
	r := c.source.store.reader(c.cut.table, v)
	for _, h := range v.history.segments {
		if seen[h.ID] {
			continue
		}
		seg, err := readEntry(r, h)
		if err != nil {
			return err
		}
		if err := c.collectTombstones(marks, r, seg, nil, from); err != nil {
			return err
		}
		if _, err := c.copySegment(ctx, v, seg, from, done); err != nil {
			return err
		}
	}
	return c.flushAll()
}

// newRows copies the manifest's rows whose ids start at from.
func (c *Copy) newRows(ctx context.Context, now *copyPin, from uint64, done *CopyRound) error {
	v := now.view
	round := &copiedRound{end: now.nextRow, reader: c.source.store.reader(c.cut.table, v)}
	for _, seg := range v.manifest {
		copied, err := c.copySegment(ctx, v, seg, from, done)
		if err != nil {
			return err
		}
		if copied != nil {
			round.entries, round.segments = append(round.entries, seg), append(round.segments, copied)
		}
	}
	c.routes.rounds, now.routed = append(c.routes.rounds, round), round.readsStore()
	return c.flushAll()
}

func (c *Copy) flushAll() error {
	for _, target := range c.targets {
		if err := c.flush(target); err != nil {
			return err
		}
	}
	return nil
}

// copySegment copies the rows of a segment whose ids start at from. It returns nil if there are none.
func (c *Copy) copySegment(ctx context.Context, v *view, seg *manifest.Entry, from uint64, round *CopyRound) (*copiedSegment, error) {
	table := c.cut.table
	switch {
	case seg.LastRow() < from, seg.Member != nil && seg.Member.MaxID < from:
		return nil, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case compaction.HasUnknownColumn(table, seg.Meta): // The copy would lose that column.
		return nil, c.errBehind()
	}
	r, rows := c.source.store.reader(table, v), seg.Meta.Rows
	loaded, err := seg.Load(r, 0, rows)
	if err != nil {
		return nil, err
	}
	done := &copiedSegment{route: make([]uint8, rows), first: make([]uint64, len(c.targets)), counts: make([][]uint32, len(c.targets))}
	in, wanted := &copyInput{copiedSegment: done, entry: seg}, uint64(0)
	in.born, in.died = c.rowTimes(loaded)
	ids := loaded.AppendRowIDs(nil, 0, rows)
	for row, id := range ids {
		if uint64(id) < from || in.died[row] <= c.since {
			done.route[row] = copyNone
		} else {
			wanted++
		}
	}
	if wanted == 0 {
		return nil, nil
	}
	round.Rows, c.horizon = round.Rows+wanted, max(c.horizon, c.cut.horizonAfterRewrite(seg))
	var ordinals []int
	in.table, ordinals = presentColumns(table, []*manifest.Entry{seg})
	in.columns, err = r.DecodeColumns(seg.ID, seg.Meta, ordinals)
	if err == nil && c.cut.origins {
		err = in.addOrigins(c.source.id, ids)
	}
	if err != nil {
		return nil, err
	}
	if c.splitter != nil {
		if err := c.divide(in); err != nil {
			return nil, err
		}
	}
	if seg.Member != nil && !slices.IsSorted(in.born) { // In key order, a target would keep a timestamp for nearly each row.
		done.offsets = make([]uint32, rows)
	}
	for _, target := range c.targets {
		if err := c.gather(target, in); err != nil {
			return nil, err
		}
	}
	return done, nil
}

// rowAlive is the delete timestamp of a live row.
const rowAlive = math.MaxUint64

// rowTimes returns the commit and delete timestamps that the rows of a loaded entry have in the targets. The latter is
// rowAlive for a live row, and 0 for a row that was never visible.
func (c *Copy) rowTimes(seg *manifest.Entry) (born, died []uint64) {
	born, died = make([]uint64, seg.Meta.Rows), seg.DeleteTimes()
	run := 0
	for row := range born {
		for run+1 < len(seg.Commits) && int(seg.Commits[run+1].Row) <= row {
			run++
		}
		born[row] = max(seg.Commits[run].TS, c.since)
		switch died[row] {
		case 0:
			died[row] = rowAlive
		case seg.Commits[run].TS:
			died[row] = 0
		}
	}
	return born, died
}

// divide assigns each copied row to a target.
func (c *Copy) divide(in *copyInput) error {
	done, died := in.copiedSegment, in.died
	if len(c.splitter.Columns) == 0 {
		for row, route := range done.route {
			assigned := &c.assigned
			if died[row] != rowAlive {
				assigned = &c.assignedDeleted
			}
			if route != copyNone {
				all := c.firstRun + c.run*uint64(len(c.targets)-1)
				at := *assigned % all
				if died[row] == rowAlive { // Rows that were appended during the split stay last.
					at = min(*assigned, all-1)
				}
				if at >= c.firstRun {
					done.route[row] = uint8(1 + (at-c.firstRun)/c.run)
				}
				*assigned++
			}
		}
		return nil
	}
	key := make([]*columnar.Vector, len(c.splitter.Columns))
	for i, id := range c.splitter.Columns {
		at := in.table.ColumnByID(id)
		if at < 0 {
			return fmt.Errorf("segment %d has no column with the id %d to be divided by", in.entry.ID, id)
		}
		flat, err := in.columns[at].Flatten()
		if err != nil {
			return err
		}
		key[i] = flat
	}
	keys := catalog.EncodeKeys(key, len(done.route))
	for row, route := range done.route {
		if route != copyNone {
			done.route[row] = uint8(c.splitter.Part(keys.Key(row)))
		}
	}
	return nil
}

// rowsFor returns the rows that go to a target in their new order, and records their RowIDs there, which start at first.
func (in *copyInput) rowsFor(target int, first uint64) []int32 {
	sel := make([]int32, 0, len(in.route))
	counts := make([]uint32, 0, len(in.route)/copyBlock+1)
	for row, route := range in.route {
		if row%copyBlock == 0 {
			counts = append(counts, uint32(len(sel)))
		}
		if route == uint8(target) {
			sel = append(sel, int32(row))
		}
	}
	in.first[target], in.counts[target] = first, counts
	if in.offsets != nil {
		slices.SortFunc(sel, func(a, b int32) int { return cmp.Or(cmp.Compare(in.born[a], in.born[b]), cmp.Compare(a, b)) })
		for offset, row := range sel {
			in.offsets[row] = uint32(offset)
		}
	}
	return sel
}

// batchOf returns some results of rowsFor. A selection would keep the whole decoded segment in memory.
func (in *copyInput) batchOf(rows []int32) *columnar.Batch {
	batch := &columnar.Batch{Len: len(in.route), Cols: in.columns, Sel: rows}
	if len(rows) < batch.Len || in.offsets != nil {
		return batch.Clone()
	}
	return batch
}

// gather buffers a segment's rows for one target.
func (c *Copy) gather(target *copyTarget, in *copyInput) error {
	table, sel := in.table, in.rowsFor(target.index, c.next[target.index])
	if len(sel) == 0 {
		return nil
	}
	ids := make([]int, len(table.Columns))
	for i := range ids {
		ids[i] = table.ColumnID(i)
	}
	if target.rows+len(sel) > segment.MaxRows || len(target.times)+len(target.dead) > batchsize.CopiedDetails || !slices.Equal(ids, target.columns) {
		if err := c.flush(target); err != nil {
			return err
		}
	}
	for len(sel) > 0 { // times of single rows may need several Adopts
		n := c.describe(target, in, sel)
		target.table, target.columns = table, ids
		batch := in.batchOf(sel[:n])
		for _, v := range batch.Cols {
			target.bytes += flatSize(v)
		}
		target.batches = append(target.batches, batch)
		target.rows += n
		c.next[target.index] += uint64(n)
		if sel = sel[n:]; len(sel) > 0 || target.bytes >= copyBytes/int64(len(c.targets)) {
			if err := c.flush(target); err != nil {
				return err
			}
		}
	}
	return nil
}

// describe appends the commit timestamps and tombstones of rows in the target's order. It returns how many rows it
// covered.
func (c *Copy) describe(target *copyTarget, in *copyInput, sel []int32) int {
	if target.rows == 0 {
		target.first = c.next[target.index]
	}
	for i, row := range sel {
		if len(target.times)+len(target.dead) >= 2*batchsize.CopiedDetails {
			return i
		}
		at, ts := uint64(target.rows+i), in.born[row]
		if n := len(target.times); n == 0 || target.times[n-1].Time != ts {
			target.times = append(target.times, command.RowTime{Row: at, Time: ts})
		}
		if in.died[row] == rowAlive {
			c.live++
			continue
		}
		target.dead = append(target.dead, command.RowTime{Row: at, Time: in.died[row]})
		in.route[row] |= copyDead
	}
	return len(sel)
}

// flush emits the rows that were gathered for a target.
func (c *Copy) flush(target *copyTarget) error {
	if target.rows == 0 {
		return nil
	}
	segment, err := segment.EncodeYielding(c.source.store.format(), target.table, target.batches, func() {})
	if err != nil {
		return err
	}
	step := CopyStep{Target: target.index, Segment: segment, Adopt: command.Adopt{First: target.first, Times: target.times, Dead: target.dead}}
	*target = copyTarget{index: target.index}
	return c.emit(step)
}

// copyMarks gathers, by target, the deletes of rows that earlier rounds have copied.
type copyMarks [][]command.RowTime

func byRow(a, b command.RowTime) int { return cmp.Compare(a.Row, b.Row) }

// mark queues the tombstones of some of the source's rows, unless a target already has the tombstone or lacks the row.
func (c *Copy) mark(marks copyMarks, deleted []command.RowTime) error {
	slices.SortFunc(deleted, byRow)
	ids := make([]uint64, len(deleted))
	for i, d := range deleted {
		ids[i] = d.Row
	}
	return c.routes.eachLive(ids, func(i int, s *copiedSegment, at int) {
		target, row := s.destination(at)
		marks[target] = append(marks[target], command.RowTime{Row: row, Time: max(deleted[i].Time, c.since)})
		s.route[at] |= copyDead
		c.live--
	})
}

// collectTombstones queues the tombstones of a segment's rows with ids below from, except the known ones.
func (c *Copy) collectTombstones(marks copyMarks, r *chunks.Reader, seg *manifest.Entry, known *manifest.DeleteBitmap, from uint64) error {
	if seg.FirstRow >= from || seg.LiveRows() == seg.Meta.Rows {
		return nil
	}
	ids, err := seg.ReadIDs(r, nil, 0, seg.Meta.Rows)
	if err != nil {
		return err
	}
	var deleted []command.RowTime
	for row, ts := range seg.DeleteTimes() {
		if id := uint64(ids[row]); ts != 0 && id < from {
			if _, marked := known.DeletedAt(row); !marked {
				deleted = append(deleted, command.RowTime{Row: id, Time: ts})
			}
		}
	}
	return c.mark(marks, deleted)
}

// newMarks finds the previously copied rows that have since been deleted. Such a row has a tombstone, or compaction has
// removed it.
func (c *Copy) newMarks(ctx context.Context, before, now *view, from uint64, marks copyMarks, done *CopyRound) error {
	same := make(map[uint64]*manifest.Entry)
	if before.instance == now.instance {
		for _, seg := range before.manifest {
			same[seg.ID] = seg
		}
	}
	kept, r := make(map[uint64]bool), c.source.store.reader(c.cut.table, now)
	for _, seg := range now.manifest {
		if seg.FirstRow >= from {
			break
		}
		old := same[seg.ID]
		kept[seg.ID] = old != nil
		if old != nil && old.Deletes == seg.Deletes && old.Dropped == seg.Dropped {
			continue
		}
		if err := ctx.Err(); err != nil {
			return context.Cause(ctx)
		}
		var known *manifest.DeleteBitmap
		if old != nil {
			known = old.Deletes
		}
		if err := c.collectTombstones(marks, r, seg, known, from); err != nil {
			return err
		}
	}
	for _, seg := range before.manifest {
		if kept[seg.ID] || c.live == now.rows { // A merge that only sorts removes no live row.
			continue
		}
		if err := cmp.Or(context.Cause(ctx), c.markCompacted(marks, seg, before, now)); err != nil {
			return err
		}
	}
	for target, list := range marks {
		slices.SortFunc(list, byRow)
		done.Marks += uint64(len(list))
		for chunk := range slices.Chunk(list, 2*batchsize.CopiedDetails) {
			if err := c.emit(CopyStep{Target: target, Adopt: command.Adopt{Marks: chunk}}); err != nil {
				return err
			}
		}
	}
	return nil
}

// markCompacted queues tombstones for the rows of a replaced segment that the manifest has lost. Rows that moved to
// history segments were handled before, so the rest were deleted at or before the horizon.
func (c *Copy) markCompacted(marks copyMarks, seg *manifest.Entry, before, now *view) error {
	stored, err := seg.ReadIDs(c.source.store.reader(c.cut.table, before), nil, 0, seg.Meta.Rows)
	if err != nil {
		return err
	}
	ids := make([]uint64, len(stored))
	for row, id := range stored {
		ids[row] = uint64(id)
	}
	slices.Sort(ids)
	places, err := manifest.Places(c.source.store.reader(c.cut.table, now), now.manifest, ids)
	if err != nil {
		return err
	}
	var deleted []command.RowTime
	for i, p := range places {
		if p.Segment < 0 {
			deleted = append(deleted, command.RowTime{Row: ids[i], Time: now.horizon})
		}
	}
	return c.mark(marks, deleted)
}

// Locate passes each of some rows that was live in the last round to found, with its target and its RowID there.
func (c *Copy) Locate(rows []uint64, found func(row uint64, target int, id uint64)) error {
	rows = slices.Sorted(slices.Values(rows))
	return c.routes.eachLive(rows, func(i int, s *copiedSegment, at int) {
		target, id := s.destination(at)
		found(rows[i], target, id)
	})
}

// emitOutcomes sends the transaction outcomes, the new commit records and the horizon to all targets.
func (c *Copy) emitOutcomes(now *copyPin, outcomes []command.FinishedTxn) error {
	var adopts []command.Adopt
	for chunk := range slices.Chunk(outcomes, batchsize.CopiedOutcomes) {
		adopts = append(adopts, command.Adopt{Finished: chunk})
	}
	room := 0 // for participants in the last Adopt
	for _, txn := range slices.Sorted(maps.Keys(now.commits)) {
		if c.pin != nil && c.pin.commits[txn].Txn == txn {
			continue
		}
		if room <= 0 {
			adopts, room = append(adopts, command.Adopt{}), batchsize.CopiedOutcomes
		}
		last, record := &adopts[len(adopts)-1], now.commits[txn]
		last.Records, room = append(last.Records, record), room-len(record.Participants)
	}
	if len(adopts) == 0 && (c.pin == nil || c.sentHorizon != c.horizon) {
		adopts = append(adopts, command.Adopt{})
	}
	c.sentHorizon = c.horizon
	for i := range c.targets {
		for _, adopt := range adopts {
			adopt.Horizon, adopt.Forgotten = c.horizon, now.forgotten
			if err := c.emit(CopyStep{Target: i, Adopt: adopt}); err != nil {
				return err
			}
		}
	}
	return nil
}
