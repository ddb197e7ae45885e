package worker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/columnar"
	"skein/consensus"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/internal/base/cpusched"
	"skein/internal/base/fairshare"
	"skein/internal/base/usage"
	"skein/sqlstate"
	"skein/storage"
	"skein/worker/internal/rowbuffer"
)

const (
	// segmentBytes is how many bytes of rows, as received, end a segment early.
	segmentBytes = 64 << 20
	// A segment of at most smallSegmentBytes is encoded without waiting for an encoder.
	smallSegmentBytes = 64 << 10
	// Rows of at most onePartBytes make a segment of one part, whatever its format.
	onePartBytes = storage.MaxPartBytes / 2
	// builderBytes is about the memory of an empty columnar.Builder.
	builderBytes = 256
	// abortTimeout bounds the abort of a write that failed.
	abortTimeout = 10 * time.Second
)

// write stages the rows of one transaction on one tablet. It buffers rows into segments. A goroutine of the group
// encodes and stages each full segment, so receiving, encoding and replication overlap. Calls of add, finish and fail
// must not be concurrent.
type write struct {
	service *writeService
	header  *pb.WriteHeader // may be shared with the writes to other tablets
	user    fairshare.User
	table   *catalog.Table
	tablet  catalog.TabletID
	deleted []uint64        // rows to delete that came with the header
	upload  *upload         // nil if a fragment writes
	parent  context.Context // of the stream
	cancel  context.CancelCauseFunc
	group   *errgroup.Group
	ctx     context.Context // of the group
	slots   chan struct{}   // one token per Stage in flight

	pending  []*columnar.Batch   // of the next segment
	tail     []*columnar.Builder // copies of the rows that follow pending
	tailRows int
	rows     int    // in pending and tail
	bytes    int64  // in pending and tail
	total    uint64 // rows received
	segments uint32 // handed to the group
	touched  bool   // something may have been proposed
	noWait   bool   // it fails at a lock instead of waiting
	ended    bool
	deletes  deletions
}

// newWrite starts the write to the tablet of a header. The caller ends it with finish or fail.
func newWrite(ctx context.Context, cancel context.CancelCauseFunc, s *writeService, user fairshare.User, header *pb.WriteHeader, table *catalog.Table) *write {
	return s.startWrite(s.asTask(ctx, user), cancel, user, header, table, catalog.TabletID(header.GetTabletId()))
}

// asTask makes writes a task of the CPU scheduler.
func (s *writeService) asTask(ctx context.Context, user fairshare.User) context.Context {
	return s.cpu.NewTask(cpusched.Priority{User: user}).Attach(ctx)
}

func (s *writeService) startWrite(ctx context.Context, cancel context.CancelCauseFunc, user fairshare.User, header *pb.WriteHeader,
	table *catalog.Table, tablet catalog.TabletID) *write {
	s.openWrites.Add(1)
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(s.cfg.encodeWorkers + 1)
	return &write{
		service: s, header: header, user: user, table: table, tablet: tablet, deleted: header.GetDeletedRows(),
		parent: ctx, cancel: cancel, group: group, ctx: groupCtx,
		slots: make(chan struct{}, s.cfg.stageInFlight), noWait: header.GetSnapshot() != 0,
	}
}

// close stops counting the write as open.
func (w *write) close() {
	if !w.ended {
		w.ended = true
		w.service.openWrites.Add(-1)
	}
}

// add buffers a batch, which must not change afterwards, and starts to stage full segments. It blocks while too many
// segments are in flight.
func (w *write) add(batch *columnar.Batch) error { return w.addRows(batch, 0, batch.Len) }

// addRows is add for a range of a batch. It copies a partial range, which would otherwise keep the whole batch in
// memory, and a short batch, whose vector overhead exceeds its data.
//
// A write that is resent must produce the same segments on every worker, and copying affects the byte count that ends a
// segment. In an upload for several tablets, a short run is therefore copied whether or not it fills its batch. An
// upload for one tablet is never copied, to match workers that support only that form.
func (w *write) addRows(batch *columnar.Batch, from, to int) error {
	if batch.Sel != nil {
		return fmt.Errorf("writing to tablet %d: batch is not dense", w.tablet)
	}
	if err := w.awaitHeldKeys(batch, from, to); err != nil {
		return err
	}
	if err := w.awaitKeyLocks(batch, from, to); err != nil {
		return err
	}
	w.total += uint64(to - from)
	keep := to-from == batch.Len && (batch.Len > flightproto.ShortRun || w.upload != nil && !w.header.GetSeveralTablets())
	for from < to {
		end := min(to, from+storage.SegmentRows-w.rows)
		if keep {
			head := sliceBatch(batch, from, end)
			w.endTail()
			w.pending = append(w.pending, head)
			w.bytes += batchBytes(head)
		} else if err := w.appendTail(batch, from, end); err != nil {
			return err
		}
		w.rows, from = w.rows+end-from, end
		if w.rows == storage.SegmentRows || w.bytes >= segmentBytes {
			if err := w.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *write) appendTail(batch *columnar.Batch, from, to int) error {
	for _, v := range batch.Cols[len(w.tail):] {
		builder, err := columnar.NewBuilder(v.Type)
		if err != nil {
			return err
		}
		w.tail = append(w.tail, builder)
		w.bytes += builderBytes
	}
	for i, builder := range w.tail {
		before := builder.Size()
		if err := builder.AppendRange(batch.Cols[i], from, to); err != nil {
			return err
		}
		w.bytes += int64(builder.Size() - before)
	}
	w.tailRows += to - from
	return nil
}

// endTail moves the copied rows to pending.
func (w *write) endTail() {
	if w.tailRows == 0 {
		return
	}
	batch := &columnar.Batch{Len: w.tailRows, Cols: make([]*columnar.Vector, len(w.tail))}
	for i, builder := range w.tail {
		batch.Cols[i] = builder.Finish()
	}
	w.pending, w.tail, w.tailRows = append(w.pending, batch), nil, 0
}

func sliceBatch(b *columnar.Batch, from, to int) *columnar.Batch {
	if to-from == b.Len {
		return b
	}
	out := &columnar.Batch{Len: to - from, Cols: make([]*columnar.Vector, len(b.Cols))}
	for i, v := range b.Cols {
		out.Cols[i] = v.Slice(from, to)
	}
	return out
}

// flush hands the pending rows to the group as the next segment.
func (w *write) flush() error {
	if w.rows == 0 {
		return nil
	}
	w.endTail()
	batches, bytes := w.pending, w.bytes
	w.pending, w.rows, w.bytes = nil, 0, 0
	return w.stageRows(batches, bytes, bytes, func() {})
}

// addSegment starts to stage some rows as one segment. It must not follow add, and the table must have no keys.
func (w *write) addSegment(rows rowbuffer.Rows) error {
	if err := w.checkAdmitted(); err != nil {
		return err
	}
	w.total += uint64(rows.Batch.Len)
	return w.stageRows([]*columnar.Batch{rows.Batch}, rows.Bytes, rows.Held, rows.Recycle)
}

// stageRows encodes and stages the next segment in the background. The batches have some bytes of rows, in held bytes of
// memory. It calls recycle once it needs them no more.
func (w *write) stageRows(batches []*columnar.Batch, bytes, held int64, recycle func()) error {
	return w.startSegment(held, func(seq uint32) error {
		defer recycle() // The write may be waiting for this segment to end, and then reuses the memory at once.
		slot := w.reserveResident(bytes)
		defer slot.Close()
		segment, err := w.encode(w.ctx, seq, batches, slot)
		if err != nil {
			return err
		}
		return w.stage(seq, segment, nil)
	})
}

// reserveResident returns room in memory for a segment of a temporary table, or nil if the segment is to be stored. A
// write that may be resent gets none, because each sending must produce the same segments.
func (w *write) reserveResident(bytes int64) *storage.ResidentSlot {
	if w.table.Temporary == nil {
		return nil
	}
	tablet, _ := w.service.node.Tablet(w.tablet)
	stored, ok := tablet.(realTablet)
	if !ok || w.mayBeResent() {
		return nil
	}
	return stored.ReserveResident(bytes)
}

// startSegment stages the next segment in the background. It reserves bytes of write memory until the segment is
// staged.
func (w *write) startSegment(bytes int64, stage func(seq uint32) error) error {
	weight := min(bytes, w.service.cfg.writeBytes)
	if err := w.service.memory.Acquire(w.ctx, w.user, weight); err != nil {
		return w.cause()
	}
	seq := w.segments
	w.segments++
	w.touched = true
	w.upload.segmentStarts()
	meter := usage.From(w.ctx)
	meter.Hold(bytes)
	w.group.Go(func() error {
		defer meter.Hold(-bytes)
		defer w.service.memory.Release(w.user, weight)
		err := stage(seq)
		w.upload.segmentEnded(err)
		return err
	})
	return nil
}

// encode encodes segment seq of a write. A large one waits for an encoder. With a slot, it returns a placeholder.
func (w *write) encode(ctx context.Context, seq uint32, batches []*columnar.Batch, slot *storage.ResidentSlot) (*storage.Segment, error) {
	var bytes int64
	for _, b := range batches {
		bytes += batchBytes(b)
	}
	encode := func(yield func()) (*storage.Segment, error) {
		meter := usage.From(ctx)
		meter.Tick()
		defer meter.Stop()
		if slot != nil {
			return slot.Encode(w.table, batches, yield)
		}
		return storage.EncodeSegmentIn(w.versionFor(bytes), w.table, batches, yield)
	}
	if bytes <= smallSegmentBytes {
		return encode(func() {})
	}
	return w.service.encoders.Run(ctx, w.user, seq, func() (*storage.Segment, error) { return encode(func() { usage.Yield(ctx) }) })
}

// versionFor returns the version in whose format the write encodes some bytes of rows. An upgrade may be finalized between
// two sendings, and the tablet takes each part from the first that brings it. A segment that may have several parts and
// may be resent therefore has one format at all times. It is that of release 0.6, the oldest that may read this node's data.
func (w *write) versionFor(bytes int64) compat.Cluster {
	version := w.service.node.Metadata().Compatibility
	if bytes > onePartBytes && w.mayBeResent() {
		version.Active = int(compat.BlockedSegments)
	}
	return version
}

// mayBeResent reports whether the transaction may get the same rows again.
func (w *write) mayBeResent() bool { return !w.header.GetSentOnce() && !w.sentOnce() }

// stage proposes the parts of a segment, several at once. patch is nil for whole rows.
func (w *write) stage(seq uint32, segment *storage.Segment, patch []byte) error {
	parts := segment.Parts()
	group, ctx := errgroup.WithContext(w.ctx)
	for i, part := range parts {
		select {
		case w.slots <- struct{}{}:
		case <-ctx.Done():
			return errors.Join(group.Wait(), context.Cause(w.ctx))
		}
		group.Go(func() error {
			defer func() { <-w.slots }()
			return w.propose(ctx, storage.Stage{
				Txn: w.header.GetTransactionId(), Seq: seq, Part: uint32(i), Parts: uint32(len(parts)), Data: part,
				OnConflict: conflictMode(w.header), Patch: patch,
			})
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	w.service.precheck(w.ctx, w.tablet, w.header.GetTransactionId())
	return nil
}

// precheck waits for the search for a transaction's staged keys, so that the tablet's log does not wait for it at the commit.
func (s *writeService) precheck(ctx context.Context, id catalog.TabletID, txn string) {
	tablet, _ := s.node.Tablet(id)
	if stored, ok := tablet.(realTablet); ok && len(stored.Table().PrimaryKey) > 0 {
		stored.Precheck(ctx, txn)
	}
}

func (w *write) propose(ctx context.Context, stage storage.Command) error {
	result, err := w.replicateStage(ctx, stage)
	switch {
	case err != nil:
		return err
	case result.Err != nil:
		return result.Err
	case result.Outcome == storage.Aborted:
		return sqlstate.New(sqlstate.SerializationFailure, "transaction %s was aborted while its rows arrived", w.header.GetTransactionId())
	}
	return nil
}

// cause waits for the group, and returns the error that ended its context.
func (w *write) cause() error {
	if err := w.group.Wait(); err != nil {
		return err
	}
	return context.Cause(w.parent)
}

// finish stages the buffered rows, commits if the header sets AutoCommit, and returns the result.
func (w *write) finish() (*pb.WriteResult, error) {
	defer w.close()
	if w.header.GetAutoCommit() && w.segments == 0 {
		return w.commitInline()
	}
	if err := w.flush(); err != nil {
		return nil, w.fail(err)
	}
	if err := w.stageDeletes(); err != nil {
		return nil, w.fail(err)
	}
	if err := w.group.Wait(); err != nil {
		return nil, w.fail(err)
	}
	if err := w.claimStaged(); err != nil {
		return nil, w.fail(err)
	}
	if !w.header.GetAutoCommit() {
		return w.result(storage.Result{}), nil
	}
	return w.commit(storage.Commit{Segments: w.segments, Deletes: w.deletes.lists})
}

// commitInline commits a write that fits one segment, in one log entry if the
// segment is small.
func (w *write) commitInline() (*pb.WriteResult, error) {
	deleted := w.deleted
	if err := w.claimListed(); err != nil {
		return nil, w.fail(err)
	}
	if err := w.lockRows(deleted); err != nil {
		return nil, w.fail(err)
	}
	switch {
	case w.rows == 0 && len(deleted) == 0:
		return w.result(storage.Result{Timestamp: w.service.node.Clock().Now()}), nil
	case w.rows == 0:
		return w.commit(storage.Commit{InlineDelete: deleted})
	}
	inline, err := w.onlySegment()
	switch {
	case err != nil:
		return nil, w.fail(err)
	case inline != nil:
		return w.commit(storage.Commit{Inline: inline, OnConflict: conflictMode(w.header), InlineDelete: deleted})
	}
	return w.commit(storage.Commit{Segments: 1, InlineDelete: deleted})
}

// onlySegment encodes the rows of a write that fits one segment. It returns a small segment, for the log entry that ends
// the write. It stages any other, and returns nil.
func (w *write) onlySegment() (inline []byte, _ error) {
	w.endTail()
	segment, err := w.encode(w.parent, 0, w.pending, nil)
	if err != nil {
		return nil, err
	}
	if parts := segment.Parts(); len(parts) == 1 && len(parts[0]) <= w.service.cfg.inlineBytes {
		return parts[0], nil
	}
	w.segments, w.touched = 1, true
	return nil, w.stage(0, segment, nil)
}

func (w *write) commit(command storage.Commit) (*pb.WriteResult, error) {
	command.Txn, command.Epoch = w.header.GetTransactionId(), w.table.WriteEpoch
	if err := w.service.fenceRetired(w.parent, w.tablet); err != nil {
		return nil, markAmbiguous(err)
	}
	command.Since, command.Timestamp = w.header.GetSince(), w.service.node.Clock().Now()
	result, err := w.replicate(w.parent, command)
	if err != nil {
		// The outcome is ambiguous, so nothing is cleaned up here. The gateway gets the outcome from the tablet when it
		// retries the write or requests its abort.
		return nil, markAmbiguous(err)
	}
	w.service.unlock(w.tablet, command.Txn, result.Outcome)
	if result.Outcome != storage.Committed && result.Outcome != storage.Aborted {
		w.abort() // refused, so its rows are still staged
		w.service.unlock(w.tablet, command.Txn, storage.Aborted)
	}
	if result.Err != nil {
		return nil, result.Err
	}
	if result.Outcome != storage.Committed {
		return nil, sqlstate.New(sqlstate.SerializationFailure, "transaction %s is %s", command.Txn, result.Outcome)
	}
	return w.result(result), nil
}

func (w *write) result(r storage.Result) *pb.WriteResult {
	return &pb.WriteResult{
		Rows: w.total, Segments: w.segments, Deletes: w.deletes.lists, CommitTimestamp: r.Timestamp,
		Clock: w.service.node.Clock().Now(), Changes: changesOf(r),
	}
}

// fail ends the group and aborts the transaction on the tablet, so that nothing
// staged stays behind. It returns the error to report.
func (w *write) fail(err error) error {
	defer w.close()
	w.cancel(err)
	if groupErr := w.group.Wait(); groupErr != nil && isCancellation(err) && !isCancellation(groupErr) {
		err = groupErr
	}
	if w.touched {
		w.abort()
	}
	w.service.unlock(w.tablet, w.header.GetTransactionId(), storage.Aborted)
	return err
}

// abort drops the staged rows, even if the stream's context has ended. The coordinator may have resent the rows through
// another worker and may be committing them. abort therefore proposes Resolve, which spares a transaction that is
// prepared for another primary.
func (w *write) abort() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(w.parent), abortTimeout)
	defer cancel()
	txn := w.header.GetTransactionId()
	_, err := w.replicate(ctx, storage.Resolve{Txn: txn, Now: max(w.service.node.Clock().Now(), w.header.GetSince())})
	if err != nil && !errors.Is(err, consensus.ErrTabletReplaced) { // A replaced tablet has no staged rows.
		w.service.log.Warn("aborting a failed write failed, its rows will be dropped later", "txn", txn, "tablet", w.tablet, "err", err)
	}
}

// batchBytes is about how much memory a batch holds.
func batchBytes(b *columnar.Batch) int64 {
	total := int64(64 + 4*len(b.Sel))
	for _, v := range b.Cols {
		total += vectorBytes(v)
	}
	return total
}

func vectorBytes(v *columnar.Vector) int64 {
	total := int64(len(v.Valid) + len(v.Data) + 4*len(v.Offsets) + 4*len(v.Codes))
	if v.Dict != nil {
		total += vectorBytes(v.Dict)
	}
	for _, child := range v.Children {
		total += vectorBytes(child)
	}
	return total
}

// conflictMode returns how a write handles rows whose key already exists.
func conflictMode(header *pb.WriteHeader) storage.ConflictMode {
	switch header.GetOnConflict() {
	case pb.WriteHeader_IGNORE:
		return storage.OnConflictIgnore
	case pb.WriteHeader_REPLACE:
		return storage.OnConflictReplace
	}
	return storage.OnConflictError
}

// changesOf returns the row counts of a commit, or nil for another outcome.
func changesOf(r storage.Result) *pb.Changes {
	if r.Outcome != storage.Committed {
		return nil
	}
	return &pb.Changes{Inserted: r.Inserted, Replaced: r.Replaced, Ignored: r.Ignored, Deleted: r.Deleted}
}
