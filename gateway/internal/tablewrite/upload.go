package tablewrite

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
	"skein/internal/base/compat"
	"skein/internal/base/parallel"
	"skein/sqlstate"
)

// upload is a stream to one worker. It carries the rows of all parts that are placed there.
type upload struct {
	writer   *Writer
	addr     string
	several  bool // see pb.WriteHeader.SeveralTablets
	sentOnce bool // its rows cannot be sent again in this transaction
	stream   *flightproto.Writer
	parts    []*writePart
	end      func() (*pb.WriteResult, error) // finishes stream, once
	usage    uploadUsage
	leaving  bool // its worker stops, and it takes no more rows

	// The short runs of the batch that is being sent.
	sel  []int32
	runs []flightproto.Run
}

// uploads are open together.
type uploads []*upload

// close aborts the uploads.
func (all *uploads) close() {
	for _, u := range *all {
		if u.stream != nil {
			u.stream.Abort()
			u.collectUsage()
		}
		for _, p := range u.parts {
			p.upload = nil
		}
	}
	*all = nil
}

// headerFunc completes the header of a new upload, given the parts that it has so far.
type headerFunc func(header *pb.WriteHeader, parts []*writePart)

// sentOnce is the headerFunc of rows that are never sent again.
func sentOnce(header *pb.WriteHeader, _ []*writePart) { header.SentOnce = true }

// header describes the write, without its tablets.
func (w *Writer) header() *pb.WriteHeader {
	header := &pb.WriteHeader{
		TransactionId: w.txn.id, TableId: uint64(w.table.ID), MetadataVersion: w.metadataVersion(), TableVersion: w.table.Version,
		OnConflict: w.OnConflict, Snapshot: w.Snapshot, Draft: w.draft,
		Yields: w.Yields,
	}
	if w.snap.Meta.Compatibility.Open(compat.UserShares) {
		header.CpuWeight = uint32(w.opts.State.User.Weight)
	}
	if w.isSubtransaction() { // A subtransaction deletes nothing, and waits for locked keys.
		header.Snapshot = 0
	}
	return header
}

// open adds each part to the upload of its worker, which it starts if there is none.
func (all *uploads) open(ctx context.Context, w *Writer, parts []*writePart, complete headerFunc) error {
	var added uploads
	defer added.close() // Only those that have not started are left.
	for _, p := range parts {
		addr, err := w.place(ctx, p.tablet)
		if err != nil {
			return err
		}
		u := all.sharedTo(addr)
		if u == nil {
			u = added.sharedTo(addr)
		}
		if u == nil {
			u = &upload{writer: w, addr: addr, several: true}
			added = append(added, u)
		}
		p.upload, u.parts = u, append(u.parts, p)
		if w.handover.staged == nil { // Otherwise the rows of its result stay staged, even if this upload fails to start.
			p.result = nil
		}
		if u.stream != nil {
			p.addr = addr
		}
	}
	for len(added) > 0 {
		if err := added[0].start(ctx, complete); err != nil {
			return err
		}
		*all, added = append(*all, added[0]), added[1:]
	}
	return nil
}

// sharedTo returns the upload to a worker that takes further parts, or nil.
func (all uploads) sharedTo(addr string) *upload {
	if at := slices.IndexFunc(all, func(u *upload) bool { return u.several && u.addr == addr }); at >= 0 {
		return all[at]
	}
	return nil
}

// start opens the stream.
func (u *upload) start(ctx context.Context, complete headerFunc) error {
	w := u.writer
	conn, err := w.cluster.Workers().Conn(u.addr)
	if err != nil {
		return err
	}
	u.usage = uploadUsage{statement: context.WithoutCancel(ctx), txn: w.txn.id}
	header := w.header()
	header.SeveralTablets = u.several
	complete(header, u.parts)
	u.sentOnce, header.SentOnce = header.GetSentOnce(), header.GetSentOnce() && header.GetSeveralTablets()
	u.several = header.GetSeveralTablets()
	if !u.several {
		header.TabletId = uint64(u.parts[0].tablet)
	}
	header.Authorization, err = w.txn.sign(ctx)
	if err != nil {
		return err
	}
	schema := w.Schema()
	if header.GetDeletes() {
		schema = deletedSetSchema()
	} else if w.patch() != nil {
		schema = w.patch().schema
		for _, at := range w.patch().Changed {
			header.ChangedColumns = append(header.ChangedColumns, uint32(at))
		}
	}
	if commit, ok := w.path.(*onePhase); ok {
		if err := commit.authorize(ctx, w, header); err != nil {
			return err
		}
	} else {
		w.txn.startHeartbeat(ctx)
	}
	u.stream, err = conn.Write(ctx, header, schema)
	if err == nil {
		u.end = sync.OnceValues(u.stream.Finish)
		if header.GetMovable() {
			err = w.handover.watch(u)
		}
	}
	if err != nil {
		return fmt.Errorf("opening a write to worker %s: %w", u.addr, u.failed(err))
	}
	for _, p := range u.parts {
		p.addr = u.addr
	}
	return nil
}

// send sends the rows of a batch to the parts that route has returned. The short runs for one worker share a message,
// unless the batch is large. A large message gets split, and the split points of a tablet's rows must not depend on the
// other tablets, because a resent write must produce the same segments.
func (all uploads) send(parts []*writePart, b *columnar.Batch) error {
	if len(parts) == 1 {
		return parts[0].send(b)
	}
	short := exec.VariableBytes(b) <= 2*HoldBytes
	for _, p := range parts {
		if u := p.upload; short && u.several && len(p.sel) <= flightproto.ShortRun {
			u.sel, u.runs = append(u.sel, p.sel...), append(u.runs, flightproto.Run{Tablet: p.tablet, Rows: len(p.sel)})
		} else if err := p.send(&columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: p.sel}); err != nil {
			return err
		}
	}
	for _, u := range all {
		if len(u.runs) == 0 {
			continue
		}
		if err := u.send(&columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: u.sel}, u.runs...); err != nil {
			return err
		}
		u.sel, u.runs = u.sel[:0], u.runs[:0]
	}
	return nil
}

// send sends all rows of a batch to the part's tablet.
func (p *writePart) send(b *columnar.Batch) error {
	return p.upload.send(b, flightproto.Run{Tablet: p.tablet, Rows: b.Rows()})
}

func (u *upload) send(b *columnar.Batch, runs ...flightproto.Run) (err error) {
	w := u.writer
	u.stream.SetRepeatable(u.repeatable())
	if u.several {
		err = u.stream.SendRouted(flightproto.RoutedBatch{Batch: b, Runs: runs, MetadataVersion: w.metadataVersion()})
	} else {
		err = u.stream.Send(b)
	}
	if err != nil {
		return fmt.Errorf("sending rows of table %s to worker %s: %w", w.table.QualifiedName(), u.addr, u.failed(err))
	}
	return nil
}

// failed reports a stream's error to the worker health tracker, and returns it. It marks the error as Interrupted if
// the rows cannot be resent and the worker is lost or stops.
func (u *upload) failed(err error) error {
	u.writer.cluster.Workers().ReportError(u.addr, err)
	unavailable := flightproto.ReasonOf(err) == flightproto.Unavailable
	stopping := unavailable && sqlstate.ReasonOf(err) == sqlstate.ShuttingDown
	if u.sentOnce && (flightproto.IsLost(err) || stopping || unavailable && u.ledElsewhere()) {
		return retry.Interrupted(err)
	}
	return err
}

// ledElsewhere reports whether another worker has become the leader of one of the upload's tablets. That distinguishes
// a partitioned worker, which a retry can avoid, from a tablet without a quorum or with slow disks.
func (u *upload) ledElsewhere() bool {
	snap := u.writer.cluster.Monitor.Polled(context.Background())
	return slices.ContainsFunc(u.parts, func(p *writePart) bool {
		leader, known := snap.LeaderAddress(p.tablet)
		return known && leader != u.addr
	})
}

// finish ends the uploads, and waits until what they carried is staged.
func (all uploads) finish() error {
	err := parallel.Each(len(all), len(all), func(i int) error { return all[i].finish() })
	all.countMemory()
	return err
}

// finish ends the upload, and gives each of its parts its result.
func (u *upload) finish() error {
	w := u.writer
	u.stream.SetRepeatable(u.repeatable())
	res, err := u.end()
	if err != nil {
		return fmt.Errorf("writing to table %s on worker %s: %w", w.table.QualifiedName(), u.addr, u.failed(err))
	}
	w.cluster.Clock.Observe(res.GetClock())
	u.usage.count(res.GetUsage())
	if !u.several {
		u.parts[0].result = res
		return nil
	}
	results := make(map[catalog.TabletID]*pb.WriteResult, len(u.parts))
	for _, r := range res.GetTablets() {
		results[catalog.TabletID(r.GetTabletId())] = r
	}
	for _, p := range u.parts {
		p.result = results[p.tablet]
		if p.result == nil && p.mayBeEmpty && p.sent.Rows == 0 {
			p.result = &pb.WriteResult{}
		} else if p.result == nil {
			return sqlstate.New(sqlstate.ProtocolViolation, "worker %s has sent no write result for tablet %d", u.addr, p.tablet)
		}
	}
	return nil
}
