package txn

import (
	"context"
	"fmt"
	"time"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/consensus"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/internal/rowrules"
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
	// in is the Transaction that Commit adds to, or nil. parent is the Transaction whose
	// locks the writer shares, or nil.
	in, parent *Transaction
	// Assigned, if not nil, says that every row written replaces a deleted one, from which it
	// differs only in these columns and the generated ones.
	Assigned   []int
	keys       newKeys
	references references
	peers      []*Writer // the other writers of the Group that this one decides for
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
	w.noteReferences(b)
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
