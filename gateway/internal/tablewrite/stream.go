package tablewrite

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
)

func (w *Writer) streaming() bool {
	for _, p := range w.parts {
		if p != nil && p.stream != nil {
			return true
		}
	}
	return false
}

// stream sends one batch of a write that is too large to hold.
func (w *Writer) stream(ctx context.Context, b *columnar.Batch) error {
	if err := w.renew(ctx); err != nil {
		return err
	}
	if err := w.presplit(ctx, b); err != nil {
		return err
	}
	return w.send(ctx, b)
}

// renewEvery is well below the time after which a worker drops a transaction
// that has staged nothing on a tablet.
const renewEvery = time.Minute

// renew repeats Begin on all participants while rows arrive. A tablet may get
// no rows for a long time while the others are filled.
func (w *Writer) renew(ctx context.Context) error {
	if time.Since(w.renewed) < renewEvery {
		return nil
	}
	w.renewed, w.snap = time.Now(), w.cluster.Current()
	for _, p := range w.parts {
		if p != nil && p.begun {
			if err := w.begin(ctx, p); err != nil {
				return err
			}
		}
	}
	return nil
}

// send routes one batch to the streams of its tablets.
func (w *Writer) send(ctx context.Context, b *columnar.Batch) error {
	if w.table.Keyless() {
		return w.sendKeyless(ctx, b)
	}
	if err := w.rerouting(ctx, func() error { return w.openFor(ctx, b) }); err != nil {
		return err
	}
	if len(w.table.Tablets) == 1 {
		return w.sendTo(w.parts[0], b)
	}
	for _, p := range w.parts {
		if p == nil || len(p.sel) == 0 {
			continue
		}
		if err := w.sendTo(p, &columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: p.sel}); err != nil {
			return err
		}
	}
	return nil
}

// rerouting calls open, and calls it again if its tablets were split or merged.
func (w *Writer) rerouting(ctx context.Context, open func() error) error {
	for attempt := 1; ; attempt++ {
		err := open()
		if err == nil || attempt == retry.MaxAttempts || w.reroute(ctx, attempt, err) != nil {
			return err
		}
	}
}

// openFor routes a batch and opens the streams that it needs.
func (w *Writer) openFor(ctx context.Context, b *columnar.Batch) error {
	if len(w.table.Tablets) == 1 {
		return w.openStream(ctx, w.part(0))
	}
	if err := w.route(b); err != nil {
		return err
	}
	for _, p := range w.parts {
		if p != nil && len(p.sel) > 0 {
			if err := w.openStream(ctx, p); err != nil {
				return err
			}
		}
	}
	return nil
}

// openStream opens a part's stream unless it is open. Streamed rows cannot be
// sent again, so Begin first keeps the tablet from being split or merged.
func (w *Writer) openStream(ctx context.Context, p *writePart) error {
	if p.stream != nil {
		return nil
	}
	if err := w.begin(ctx, p); err != nil {
		return err
	}
	p.begun = true
	return w.open(ctx, p, w.header(p, false))
}

func (w *Writer) begin(ctx context.Context, p *writePart) error {
	resp, _, err := w.cfg.Commits.Step(ctx, w.snap, &pb.TransactRequest{
		Step: pb.TransactRequest_BEGIN, TransactionId: w.txn, TabletId: uint64(p.tablet),
	})
	if w.named != nil && resp.GetOutcome() == pb.TransactResponse_COMMITTED {
		return ErrAttemptCommitted
	}
	return err
}

// route sets each part's selection to the batch's rows that belong to it.
func (w *Writer) route(b *columnar.Batch) error {
	ordinals, err := w.router.Route(b.Cols, b.Len, w.ordinals[:0])
	if err != nil {
		return fmt.Errorf("routing rows of table %s: %w", w.table.QualifiedName(), err)
	}
	w.ordinals = ordinals
	for _, p := range w.parts {
		if p != nil {
			p.sel = p.sel[:0]
		}
	}
	add := func(row int32) {
		t := ordinals[row]
		if w.parts[t] == nil {
			w.parts[t] = &writePart{tablet: w.table.Tablets[t].ID}
		}
		w.parts[t].sel = append(w.parts[t].sel, row)
	}
	if b.Sel != nil {
		for _, row := range b.Sel {
			add(row)
		}
		return nil
	}
	for row := range b.Len {
		add(int32(row))
	}
	return nil
}

func (w *Writer) sendTo(p *writePart, b *columnar.Batch) error {
	if err := p.stream.Send(b); err != nil {
		w.cluster.Workers().ReportError(p.addr, err)
		return fmt.Errorf("sending rows of table %s to worker %s: %w", w.table.QualifiedName(), p.addr, err)
	}
	return nil
}

func (w *Writer) open(ctx context.Context, p *writePart, header *pb.WriteHeader) error {
	if err := w.cluster.AwaitQuorum(ctx, w.table, p.tablet); err != nil {
		return err
	}
	if _, known := w.snap.Leaders[p.tablet]; !known && !w.searched { // The leader has the locks.
		w.snap, w.searched = w.cluster.RefreshLeaders(ctx), true
	}
	addr, err := w.cluster.Workers().Place(w.snap, p.tablet)
	if err != nil {
		return err
	}
	conn, err := w.cluster.Workers().Conn(addr)
	if err != nil {
		return err
	}
	if header.Authorization, err = w.sign(ctx); err != nil {
		return err
	}
	schema := w.schema
	if header.GetDeletes() {
		schema = deletedSchema()
	} else if w.patch != nil {
		schema = w.patch.schema
		for _, at := range w.patch.Changed {
			header.ChangedColumns = append(header.ChangedColumns, uint32(at))
		}
	}
	if header.GetAutoCommit() { // The permit follows all waits, so that the commit is within it.
		permit, err := w.cluster.PermitWrite(ctx, w.bound)
		if err != nil {
			return err // An earlier attempt keeps its permit.
		}
		w.permit = permit
	} else {
		w.startHeartbeat(ctx)
	}
	stream, err := conn.Write(ctx, header, schema)
	if err != nil {
		w.cluster.Workers().ReportError(addr, err)
		return fmt.Errorf("opening a write to worker %s: %w", addr, err)
	}
	p.addr, p.stream, p.result = addr, stream, nil
	return nil
}

// finishStreams ends all streams and waits until what they carried is staged.
func (w *Writer) finishStreams(ctx context.Context) error {
	group, _ := errgroup.WithContext(ctx)
	for _, p := range w.parts {
		if p == nil || p.stream == nil {
			continue
		}
		group.Go(func() error {
			res, err := w.finishStream(ctx, p)
			if err != nil {
				w.cluster.Workers().ReportError(p.addr, err)
				return fmt.Errorf("writing to table %s on worker %s: %w", w.table.QualifiedName(), p.addr, err)
			}
			w.cluster.Observe(res.GetClock())
			p.result = res
			return nil
		})
	}
	return w.patch.note(group.Wait())
}

// finishStream ends one stream. A write that commits by itself can be sent to another replica, so it
// does not wait for a worker that hangs.
func (w *Writer) finishStream(ctx context.Context, p *writePart) (*pb.WriteResult, error) {
	if tablet := w.snap.TabletsByID[p.tablet]; !w.autoCommit || tablet == nil || len(tablet.Replicas) == 1 {
		return p.stream.Finish()
	}
	stop := w.cluster.OnHang(p.addr, p.stream.Abort)
	res, err := p.stream.Finish()
	if hang := stop(); hang != nil && err != nil && ctx.Err() == nil {
		return nil, hang
	}
	return res, err
}

func (p *writePart) close() {
	if p.stream != nil {
		p.stream.Abort()
		p.stream = nil
	}
}

// sign returns the envelope that lets workers take the writer's rows.
func (w *Writer) sign(ctx context.Context) ([]byte, error) {
	return w.cluster.SignFor(ctx, w.txn, flightproto.Coverage{Tables: []catalog.TableID{w.table.ID}})
}
