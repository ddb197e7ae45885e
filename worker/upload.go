package worker

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/fairshare"
	"skein/internal/base/parallel"
	"skein/internal/base/usage"
	"skein/sqlstate"
	"skein/storage"
)

// uploadParallelism bounds the segments that an upload stages at a time, and the tablets that
// it waits for at a time.
const uploadParallelism = 64

// upload distributes one DoPut stream over one write per tablet. The writes share one write slot, and one memory limit
// for buffered rows.
type upload struct {
	service *writeService
	header  *pb.WriteHeader
	user    fairshare.User
	ctx     context.Context
	cancel  context.CancelCauseFunc
	schema  *arrow.Schema // of the stream
	changed []int         // see changedColumns

	parts    []*uploadPart
	byTablet map[catalog.TabletID]*uploadPart
	held     int64       // bytes that the parts buffer
	sentOnce func() bool // the write is never resent, so segments may end early

	staging chan struct{} // one token per segment under way
	failed  chan error    // the first error in staging one

	// These are nil unless the header says Movable.
	stopping <-chan struct{}
	signal   func() error
}

// uploadPart is the write of an upload to one tablet.
type uploadPart struct {
	*write
	patch *patchWrite // nil for whole rows
}

// start starts the writes to the tablets that the header names.
func (u *upload) start() error {
	h := u.header
	var tablets []catalog.TabletID
	for _, d := range h.GetTabletDeletes() {
		tablets = append(tablets, catalog.TabletID(d.GetTabletId()))
	}
	several := h.GetSeveralTablets()
	if several && (h.GetTabletId() != 0 || h.GetAutoCommit() || len(h.GetDeletedRows()) > 0) || !several && len(tablets) > 0 {
		return sqlstate.New(sqlstate.ProtocolViolation, "the header of a write mixes the fields for one tablet and for several")
	}
	u.sentOnce = h.GetSentOnce
	if !several {
		tablets = append(tablets, catalog.TabletID(h.GetTabletId()))
		u.sentOnce = sync.OnceValue(func() bool { return u.parts[0].sentOnce() })
	}
	table, err := u.service.writableAt(u.ctx, h, h.GetMetadataVersion(), tablets...)
	switch {
	case err != nil:
	case len(h.GetChangedColumns()) > 0:
		u.changed, u.schema, err = changedColumns(h, table)
	case h.GetDeletes() && h.GetDeleteSets():
		u.schema = rowSetSchema()
	case h.GetDeletes():
		u.schema = rowIDSchema()
	default:
		u.schema = table.ArrowSchema()
	}
	if err == nil {
		err = u.join(table, tablets)
	}
	if err != nil {
		return err
	}
	for _, d := range h.GetTabletDeletes() {
		p := u.byTablet[catalog.TabletID(d.GetTabletId())]
		p.deleted = append(p.deleted, d.GetRows()...)
	}
	return nil
}

// join starts the writes to some tablets of a table.
func (u *upload) join(table *catalog.Table, tablets []catalog.TabletID) error {
	known := len(u.parts)
	for _, id := range tablets {
		if u.byTablet[id] == nil {
			// Each write has its own context, so one that fails at the end of the stream does not cancel the others.
			ctx, cancel := context.WithCancelCause(u.ctx)
			p := &uploadPart{write: u.service.startWrite(ctx, cancel, u.user, u.header, table, id)}
			p.upload, u.parts, u.byTablet[id] = u, append(u.parts, p), p
		}
	}
	for _, earlier := range u.header.GetStaged() {
		if p := u.byTablet[catalog.TabletID(earlier.GetTabletId())]; slices.Contains(u.parts[known:], p) {
			p.segments, p.total = earlier.GetSegments(), earlier.GetRows()
		}
	}
	if u.changed == nil {
		return nil
	}
	added, replicas := u.parts[known:], countReplicas(table)
	return parallel.Each(len(added), uploadParallelism, func(i int) (err error) {
		added[i].patch, err = added[i].patching(u.changed, replicas)
		return err
	})
}

// release frees what the patches have pinned.
func (u *upload) release() {
	for _, p := range u.parts {
		if p.patch != nil {
			p.patch.release()
		}
	}
}

// receive takes the batches of the stream up to its end.
func (u *upload) receive(stream flight.DataStreamReader) error {
	for incoming := u.read(stream); ; {
		select {
		case in := <-incoming:
			if in.err != nil {
				return in.err
			}
			if in.Batch == nil {
				return u.endPatches(u.parts)
			}
			if err := u.take(in.RoutedBatch); err != nil {
				return err
			}
		case <-u.stopping:
			u.stopping = nil
			if err := u.signal(); err != nil {
				return err
			}
		case err := <-u.failed:
			return err
		case <-u.ctx.Done():
			return context.Cause(u.ctx)
		}
	}
}

// take gives each run of a batch to its write.
func (u *upload) take(in flightproto.RoutedBatch) error {
	meter := usage.From(u.ctx)
	meter.Tick()
	defer meter.Tick()
	var unknown []catalog.TabletID
	for _, run := range in.Runs {
		if u.byTablet[run.Tablet] == nil {
			unknown = append(unknown, run.Tablet)
		}
	}
	if len(unknown) > 0 {
		table, err := u.service.writableAt(u.ctx, u.header, in.MetadataVersion, unknown...)
		if err == nil {
			err = u.join(table, unknown)
		}
		if err != nil {
			return err
		}
	}
	from, each, all := 0, u.service.share(1), u.service.share(int64(len(u.parts)))
	for _, run := range in.Runs {
		p := u.byTablet[run.Tablet]
		u.held -= p.held()
		if err := p.take(in.Batch, from, from+run.Rows); err != nil {
			return err
		}
		if from += run.Rows; p.bytes >= each && u.sentOnce() {
			if err := p.flush(); err != nil {
				return err
			}
		}
		u.held += p.held()
		if u.held > all && u.sentOnce() {
			if err := u.shrink(all * 3 / 4); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *uploadPart) take(batch *columnar.Batch, from, to int) error {
	switch {
	case p.patch != nil:
		return p.patch.add(sliceBatch(batch, from, to))
	case p.header.GetDeletes() && p.header.GetDeleteSets():
		return p.addDeleteSets(batch, from, to)
	case p.header.GetDeletes():
		return p.addDeletes(batch, from, to)
	}
	return p.addRows(batch, from, to)
}

// held returns the bytes that the part has buffered and not yet staged.
func (p *uploadPart) held() int64 {
	bytes := p.bytes + 8*int64(cap(p.deletes.pending))
	if p.patch != nil {
		bytes += p.patch.builder.Bytes()
	}
	return bytes
}

// shrink stages the buffers of the largest parts, until the upload buffers at most the given bytes. With evenly spread
// rows, segments are then nearly twice the mean size of a buffer.
func (u *upload) shrink(bytes int64) error {
	largest := slices.SortedStableFunc(slices.Values(u.parts), func(a, b *uploadPart) int { return cmp.Compare(b.held(), a.held()) })
	n := 0
	for ; u.held > bytes; n++ {
		u.held -= largest[n].held()
	}
	if err := u.endPatches(largest[:n]); err != nil {
		return err
	}
	return parallel.Each(n, uploadParallelism, func(i int) error {
		if err := largest[i].flush(); err != nil {
			return err
		}
		return largest[i].stageList()
	})
}

// endPatches stages the buffered patches of some parts. Concurrency is low, because each part may decode a whole
// segment.
func (u *upload) endPatches(parts []*uploadPart) error {
	if u.changed == nil {
		return nil
	}
	return parallel.Each(len(parts), u.service.cfg.encodeWorkers, func(i int) error { return parts[i].patch.end() })
}

// segmentStarts waits until a further segment may be staged. u may be nil.
func (u *upload) segmentStarts() {
	if u != nil {
		u.staging <- struct{}{}
	}
}

// segmentEnded records the result of staging a segment. u may be nil.
func (u *upload) segmentEnded(err error) {
	if u == nil {
		return
	}
	if <-u.staging; err != nil {
		select {
		case u.failed <- err:
		default:
		}
	}
}

// finish ends the writes after the end of the stream. If one fails, those that have finished keep
// their rows, because the gateway may send a small write again.
func (u *upload) finish() (*pb.WriteResult, error) {
	if !u.header.GetSeveralTablets() {
		return u.parts[0].finish()
	}
	results := make([]*pb.WriteResult, len(u.parts))
	err := parallel.Each(len(u.parts), uploadParallelism, func(i int) (err error) {
		results[i], err = u.parts[i].finish()
		if err == nil {
			results[i].TabletId = uint64(u.parts[i].tablet)
		}
		return err
	})
	if err != nil {
		return nil, u.fail(err, slices.DeleteFunc(slices.Clone(u.parts), func(p *uploadPart) bool { return p.ended }))
	}
	return &pb.WriteResult{Tablets: results, Clock: u.service.node.Clock().Now()}, nil
}

// fail ends some writes, and returns the error to report. If tablets do not answer, it leaves the
// remaining aborts to the gateway and the resolver.
func (u *upload) fail(err error, parts []*uploadPart) error {
	u.cancel(err)
	began, errs := time.Now(), make([]error, len(parts))
	_ = parallel.Each(len(parts), uploadParallelism, func(i int) error {
		parts[i].touched = parts[i].touched && time.Since(began) < abortTimeout
		errs[i] = parts[i].fail(err)
		return nil
	})
	if at := slices.IndexFunc(errs, func(err error) bool { return !isCancellation(err) }); at >= 0 {
		return errs[at]
	}
	return err
}

// sentOnce reports whether the transaction started with Begin, which the tablet
// records as a list of deletes. The gateway may send other writes again through
// another worker, so their segments must end at the same rows on every worker.
func (w *write) sentOnce() bool {
	tablet, ok := w.service.node.Tablet(w.tablet)
	return ok && len(w.deleted) == 0 && slices.ContainsFunc(tablet.Staged(), func(t storage.StagedTxn) bool {
		return t.Txn == w.header.GetTransactionId() && t.Deletes > 0
	})
}

// incoming is one batch of a stream, its end (neither), or its failure.
type incoming struct {
	flightproto.RoutedBatch
	err error
}

// read receives batches in a goroutine, so that a failure elsewhere is reported without waiting for a slow sender. The
// goroutine ends when the upload ends or the RPC returns.
func (u *upload) read(from flight.DataStreamReader) <-chan incoming {
	out := make(chan incoming)
	u.service.tasks.Go(func() {
		reader := flightproto.NewUploadReader(from, flightproto.PhysicalSchema(u.schema))
		defer reader.Close()
		for {
			batch, err := reader.NextRouted(u.header)
			select {
			case out <- incoming{batch, err}:
			case <-u.ctx.Done():
				return
			}
			if batch.Batch == nil || err != nil {
				return
			}
		}
	})
	return out
}
