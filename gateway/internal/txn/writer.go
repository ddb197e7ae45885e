package txn

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/columnar"
	"skein/consensus"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/internal/rowrules"
	"skein/sqlstate"
)

// holdRows is how many rows a write gathers before it opens streams to
// workers. A write that ends below it is sent in one go, committed in the same
// step when one tablet takes it all, and can be repeated on another replica.
const holdRows = 32 << 10

// Writer is a transaction that deletes and inserts rows of one table. Nothing is
// visible before Commit. The caller must call exactly one of Commit and Abort. A
// Writer is not safe for concurrent use.
type Writer struct {
	manager *Manager
	cluster *cluster.Client
	snap    *cluster.Snapshot
	table   *catalog.Table
	schema  *arrow.Schema   // physical
	router  *catalog.Router // nil for a keyless table
	rules   *rowrules.Rules // compiled by the first Write
	txn     string
	rows    int64

	// autoCommit: the write went to its only tablet to commit by itself.
	autoCommit bool
	// grouped: the transaction is a Group's. delegated: workers have staged its rows.
	grouped, delegated bool
	// in is the Transaction that Commit adds to, or nil. parent is the id of the Transaction
	// whose locks the writer shares.
	in     *Transaction
	parent string
	// Assigned, if not nil, says that every row written replaces a deleted one, from which it
	// differs only in these columns and the generated ones.
	Assigned []int
	keys     newKeys
	peers    []*Writer // the other writers of the Group that this one decides for
	// OnlyLock makes Delete lock rows instead, in a Transaction. With NoWait, it fails if
	// another transaction has locked one.
	OnlyLock, NoWait bool
	// searched: the writer has asked the workers for the tablets' leaders.
	searched bool
	// unheard: it has been sent so once without an answer.
	unheard bool
	// OnConflict says what happens to a row whose key exists. Set it before the first
	// Write.
	OnConflict pb.WriteHeader_OnConflict
	// Snapshot is the timestamp at which the rows to delete were read.
	Snapshot uint64
	deleted  int        // rows to delete, over all parts
	changes  pb.Changes // what the commit did

	held      []*columnar.Batch // own copies, in order, while streams are not open
	heldRows  int
	heldBytes int          // of variable-length values
	parts     []*writePart // per tablet ordinal; nil until a row goes there
	heartbeat heartbeat    // while something is staged

	ordinals []int32 // scratch of route

	named   *IdempotencyKey // nil unless the client may repeat the write
	renewed time.Time       // when renew last ran
	run     keylessRun
	replay  replayBuffer
	// beforeCommit, if set, runs just before the commit point and may veto it.
	beforeCommit func(context.Context) error
}

// writePart is the stream to one tablet.
type writePart struct {
	tablet catalog.TabletID
	addr   string
	stream *flightproto.Writer
	sel    []int32
	result *pb.WriteResult
	begun  bool           // the tablet knows the transaction
	sent   consensus.Size // estimated; kept for keyless tables only
	// deletes are rows to delete that no worker has been told of yet; lists is
	// how many lists of such rows a stream of their own has staged.
	deletes roaring64.Bitmap
	lists   uint32
	epoch   uint64 // the table's write epoch; set for the commit
	// absorbs has staged the part's rows, in a Transaction.
	absorbs     []*pb.Subtransaction
	committedAt string // the worker that has confirmed the commit
}

// Begin starts a transaction on a table. It contacts no worker yet.
func (m *Manager) Begin(table *catalog.Table) (*Writer, error) {
	if table.Lock != nil {
		return nil, cluster.Locked(table)
	}
	router, err := routerOf(table)
	if err != nil {
		return nil, fmt.Errorf("routing rows of table %s: %w", table.QualifiedName(), err)
	}
	fields := make([]arrow.Field, len(table.Columns))
	for i, c := range table.Columns {
		fields[i] = arrow.Field{Name: c.Name, Type: catalog.PhysicalType(c.Type), Nullable: c.Nullable}
	}
	return &Writer{
		manager: m, cluster: m.cluster, snap: m.cluster.Current(), table: table, schema: arrow.NewSchema(fields, nil), router: router,
		txn: cluster.NewID(), parts: make([]*writePart, len(table.Tablets)), renewed: time.Now(),
	}, nil
}

// Table returns the table with the tablets that the writer routes to now.
func (w *Writer) Table() *catalog.Table { return w.table }

// Schema returns the physical schema of the rows that Write takes.
func (w *Writer) Schema() *arrow.Schema { return w.schema }

// Written returns the number of rows passed to Write so far.
func (w *Writer) Written() int64 { return w.rows }

// Deleted returns the number of distinct rows that a committed write deleted.
func (w *Writer) Deleted() int64 { return int64(w.deleted) }

// routerOf returns nil for a keyless table, whose rows the writer places itself.
func routerOf(table *catalog.Table) (*catalog.Router, error) {
	if table.Keyless() {
		return nil, nil
	}
	return catalog.NewRouter(table)
}

// Write adds rows: one physical vector per column of the table. The batch is
// the caller's again when Write returns. Write computes the generated columns and
// enforces the constraints.
func (w *Writer) Write(ctx context.Context, b *columnar.Batch) error {
	if b.Rows() == 0 {
		return nil
	}
	if w.rules == nil {
		var err error
		if w.rules, err = rowrules.New(ctx, w.table, w.manager.budget); err != nil {
			return err
		}
	}
	return w.rules.Apply(ctx, b, func(rows *columnar.Batch) error { return w.add(ctx, rows) })
}

// add holds or streams rows that have passed the table's rules.
func (w *Writer) add(ctx context.Context, b *columnar.Batch) error {
	w.rows += int64(b.Rows())
	w.noteKeys(b)
	if w.held == nil && w.streaming() {
		return w.stream(ctx, b)
	}
	w.held = append(w.held, b.Clone())
	w.heldRows += b.Rows()
	w.heldBytes += exec.VariableBytes(b)
	if w.heldRows < holdRows && w.heldBytes < holdBytes {
		return nil
	}
	for _, h := range w.held {
		if err := w.stream(ctx, h); err != nil {
			return err
		}
	}
	w.held, w.heldRows, w.heldBytes = nil, 0, 0
	return nil
}

// holdBytes is the size from which a write of few rows is streamed too.
const holdBytes = 8 << 20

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
	resp, err := w.manager.transact(ctx, w.snap, &pb.TransactRequest{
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
	if header.Authorization, err = w.cluster.Sign(ctx, w.txn); err != nil {
		return err
	}
	schema := w.schema
	if header.GetDeletes() {
		schema = deletedSchema()
	}
	if !header.GetAutoCommit() {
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

// Commit makes the rows visible, all or none, and returns their number.
func (w *Writer) Commit(ctx context.Context) (int64, error) {
	if w.empty() {
		return 0, nil
	}
	if w.in != nil {
		return w.rows, w.in.add(ctx, w)
	}
	w.DisablePresplit()
	defer w.heartbeat.end()
	if committed, err := w.stage(ctx); err != nil {
		return 0, err
	} else if committed {
		return w.rows, nil
	}
	participants := w.participants()
	if len(participants) == 1 && participants[0].result.GetCommitTimestamp() != 0 {
		participants[0].committedAt = participants[0].addr
		w.cluster.AwaitVisible(ctx, participants[0].result.GetCommitTimestamp())
		w.count(participants[0].result.GetChanges())
		return w.rows, nil
	}
	if err := w.decide(ctx, participants); err != nil {
		return 0, err
	}
	return w.rows, nil
}

func (w *Writer) empty() bool { return w.rows == 0 && w.deleted == 0 }

// stage sends what is left and waits until it is staged. It reports whether a small
// write turned out to be committed. After an error, the transaction is over.
func (w *Writer) stage(ctx context.Context) (committed bool, err error) {
	if w.delegated {
		return false, nil
	}
	small, err := w.settleDeletes(ctx)
	if small {
		_, committed, err = w.sendSmall(ctx)
		return committed, err
	}
	if err == nil {
		err = w.finishStreams(ctx)
	}
	if err != nil {
		w.Abort()
	}
	return false, err
}

// participants returns the parts that have something staged.
func (w *Writer) participants() (parts []*writePart) {
	for _, p := range w.parts {
		if p != nil && p.result != nil {
			p.epoch = w.table.WriteEpoch
			parts = append(parts, p)
		}
	}
	return parts
}

// sendSmall sends a write whole, anew to the tablets that there are when those it
// was routed to were split or merged. It answers true if that has committed it.
func (w *Writer) sendSmall(ctx context.Context) (rows int64, over bool, err error) {
	for attempt := 1; ; attempt++ {
		err := w.sendHeld(ctx)
		if err == nil {
			return 0, false, nil
		}
		rows, err := w.settle(ctx, err)
		if err == nil {
			return rows, true, nil
		}
		if attempt == retry.MaxAttempts || w.reroute(ctx, attempt, err) != nil {
			return 0, false, err
		}
	}
}

// reroute turns to the tablets that the table has now, where cause says that
// those known here were split or merged. It returns the cause if that does not
// help: the table's columns have changed as well, or rows to delete are named by
// the tablets that they were in. Rows that are on their way keep their tablets,
// which are not split or merged before the transaction is over.
func (w *Writer) reroute(ctx context.Context, attempt int, cause error) error {
	if !retry.NeedsReplan(cause) || w.deleted > 0 {
		return cause
	}
	if err := w.cluster.Backoff(ctx, attempt, cause); err != nil {
		return cause
	}
	if !w.streaming() && !w.restart() || !w.follow(w.cluster.Current()) {
		return cause
	}
	return nil
}

// restart aborts the transaction and continues under a new id. It does nothing
// and reports false if a named write has used its second id already, or if other
// writers share the id.
func (w *Writer) restart() bool {
	if w.grouped && w.in == nil {
		return false
	}
	txn := cluster.NewID()
	if w.parent != "" {
		txn = flightproto.SubtransactionID(w.parent, txn)
	}
	if w.named != nil {
		if txn = w.named.transactions(w.table, w.named.Attempt)[1]; txn == w.txn {
			return false
		}
	}
	w.Abort()
	w.txn, w.parts, w.autoCommit, w.unheard = txn, make([]*writePart, len(w.parts)), false, false
	w.run = keylessRun{}
	return true
}

// follow switches the writer to the table's tablets in a snapshot. It does
// nothing and reports false if the table was altered or a participant is gone.
func (w *Writer) follow(snap *cluster.Snapshot) bool {
	table, ok := snap.TableByID(w.table.ID)
	if !ok || table.Version != w.table.Version {
		return false
	}
	router, err := routerOf(table)
	if err != nil {
		return false
	}
	parts := make([]*writePart, len(table.Tablets))
	for _, p := range w.parts {
		if !p.participates() {
			continue
		}
		at := slices.IndexFunc(table.Tablets, func(t catalog.Tablet) bool { return t.ID == p.tablet })
		if at < 0 {
			return false
		}
		parts[at] = p
	}
	w.snap, w.table, w.router, w.parts = snap, table, router, parts
	return true
}

// participates reports whether the transaction involves the part's tablet.
func (p *writePart) participates() bool {
	return p != nil && (p.begun || p.stream != nil || !p.deletes.IsEmpty() || p.lists > 0)
}

// tabletsChanged makes the gateway bind and run a statement again.
func tabletsChanged(t *catalog.Table) error {
	return retry.AsStale(sqlstate.New(sqlstate.SerializationFailure, "the tablets of table %s changed while the statement ran", t.QualifiedName()).
		WithHint("Run the statement again."))
}

// settle ends a small write that failed. When the failure leaves open whether
// the one participant committed by itself, its word decides: asking it to abort
// answers what it did.
func (w *Writer) settle(ctx context.Context, failure error) (int64, error) {
	if !w.autoCommit || (ctx.Err() == nil && !w.unheard && flightproto.ReasonOf(failure) != flightproto.Unavailable) {
		w.Abort()
		return 0, failure
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), retry.DecisionTimeout)
	defer cancel()
	for _, p := range w.parts {
		if p == nil {
			continue
		}
		p.close()
		resp, err := w.manager.transact(ctx, w.snap, &pb.TransactRequest{
			Step: pb.TransactRequest_ABORT, TransactionId: w.txn, TabletId: uint64(p.tablet),
		})
		switch {
		case err != nil:
			return 0, w.unknownOutcome(failure)
		case resp.GetOutcome() == pb.TransactResponse_COMMITTED:
			w.cluster.AwaitVisible(ctx, resp.GetCommitTimestamp())
			w.count(resp.GetChanges())
			return w.rows, nil
		}
	}
	return 0, failure
}

// unknownOutcome tells of the cause without its reason, which could say that the
// write may be tried again.
func (w *Writer) unknownOutcome(cause error) error {
	return sqlstate.New(sqlstate.UnknownTxnOutcome,
		"the commit of %d rows into %s was sent but not answered: %v", w.rows, w.table.QualifiedName(), cause).
		WithHint("check whether the rows are there before you repeat the statement")
}

// sendHeld sends a small write whole, again on other replicas if need be.
func (w *Writer) sendHeld(ctx context.Context) error {
	for attempt := 1; ; attempt++ {
		err := w.sendHeldOnce(ctx)
		if err == nil || ctx.Err() != nil || attempt == retry.MaxAttempts || !retry.IsTransient(err) {
			return retry.Cause(ctx, err)
		}
		if retry.NeedsReplan(err) {
			return err // the table's layout is part of this writer
		}
		w.unheard = w.unheard || (w.autoCommit && flightproto.ReasonOf(err) == flightproto.Unavailable)
		for _, p := range w.parts {
			if p != nil {
				p.close()
			}
		}
		if err := w.cluster.Backoff(ctx, attempt, err); err != nil {
			return err
		}
		w.snap = w.cluster.Current()
	}
}

func (w *Writer) sendHeldOnce(ctx context.Context) error {
	rows, err := batchutil.Concat(w.held)
	if err != nil {
		return fmt.Errorf("gathering the rows of a write: %w", err)
	}
	var whole *writePart // gets all rows, where they are not routed by key
	switch {
	case rows.Len == 0:
	case w.table.Keyless():
		if w.run.part == nil { // a repetition must reach the same tablet
			w.startRun(ctx, true)
		}
		whole = w.run.part
	case len(w.table.Tablets) == 1:
		whole = w.part(0)
	default:
		if err := w.route(rows); err != nil {
			return err
		}
	}
	count := 0
	for _, p := range w.parts {
		if p != nil {
			count++
		}
	}
	w.autoCommit = count == 1 && !w.grouped && !w.validates()
	for _, p := range w.parts {
		if p == nil {
			continue
		}
		header := w.header(p, w.autoCommit)
		header.DeletedRows = p.deletes.ToArray()
		if err := w.open(ctx, p, header); err != nil {
			return err
		}
		if p != whole && len(p.sel) == 0 {
			continue // it only deletes
		}
		part := rows
		if p != whole {
			part = &columnar.Batch{Cols: rows.Cols, Len: rows.Len, Sel: p.sel}
		}
		if err := w.sendTo(p, part); err != nil {
			return err
		}
	}
	return w.finishStreams(ctx)
}

// finishStreams ends all streams and waits until what they carried is staged.
func (w *Writer) finishStreams(ctx context.Context) error {
	group, _ := errgroup.WithContext(ctx)
	for _, p := range w.parts {
		if p == nil || p.stream == nil {
			continue
		}
		group.Go(func() error {
			res, err := p.stream.Finish()
			if err != nil {
				w.cluster.Workers().ReportError(p.addr, err)
				return fmt.Errorf("writing to table %s on worker %s: %w", w.table.QualifiedName(), p.addr, err)
			}
			w.cluster.Observe(res.GetClock())
			p.result = res
			return nil
		})
	}
	return group.Wait()
}

func (p *writePart) close() {
	if p.stream != nil {
		p.stream.Abort()
		p.stream = nil
	}
}

// abortTimeout bounds telling one tablet to abort.
const abortTimeout = 5 * time.Second

// Abort drops everything that was staged. It never fails: what it cannot reach
// expires on the workers.
func (w *Writer) Abort() {
	w.DisablePresplit()
	w.heartbeat.end()
	for _, p := range w.parts {
		if p == nil {
			continue
		}
		p.close()
		if p.addr != "" || p.begun {
			w.abortPart(p)
		}
	}
}

// abortPart tells one tablet to abort, in the background.
func (w *Writer) abortPart(p *writePart) {
	snap, txn := w.snap, w.txn
	w.manager.background.Go(func() { w.manager.abort(snap, txn, p.tablet) })
}

// abort tells one tablet to abort, and reports whether it has answered.
func (m *Manager) abort(snap *cluster.Snapshot, txn string, tablet catalog.TabletID) bool {
	ctx, cancel := context.WithTimeout(context.Background(), abortTimeout)
	defer cancel()
	_, err := m.transact(ctx, snap, &pb.TransactRequest{Step: pb.TransactRequest_ABORT, TransactionId: txn, TabletId: uint64(tablet)})
	if err != nil {
		m.log.Info("abort did not reach the tablet", "txn", txn, "tablet", tablet, "err", err)
	}
	return err == nil
}
