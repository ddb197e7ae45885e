package tablewrite

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/twophase"
	"skein/internal/base/batchsize"
	"skein/internal/base/usage"
	"skein/internal/base/writepath"
	"skein/internal/exec/rowrules"
)

// Writer is a transaction that deletes and inserts rows of one table. Nothing is
// visible before Commit. The caller must call exactly one of Commit and Abort. A
// Writer is not safe for concurrent use.
type Writer struct {
	layout
	txn transaction

	cfg    *Config
	opts   Options
	bound  *catalog.Table  // table as Begin got it
	schema *arrow.Schema   // see Schema; nil until it is needed
	rules  *rowrules.Rules // compiled by the first Write
	draft  []byte          // the table's definition, if the workers do not have it
	sent   []int           // the columns that the client of a named write sends
	rows   int64

	makeSchema sync.Once

	role  role
	state state
	path  path // nil until it is chosen

	// Assigned, if not nil, says that every row written replaces a deleted one, from which it
	// differs only in these columns and the generated ones.
	Assigned []int
	pending  constraint.Pending
	// prechecked is the result of precheck for the current attempt to commit.
	prechecked constraint.Prechecked
	// OnConflict says what happens to a row whose key exists. Set it before the first
	// Write.
	OnConflict pb.WriteHeader_OnConflict
	// Snapshot is the timestamp at which the rows to delete were read.
	Snapshot uint64
	// Yields makes the write fail with 40001 if the table is closed for a schema change, so that its statement can
	// queue.
	Yields bool
	// HoldsLocks says that the caller has taken locks under ID, which a second commit must share.
	HoldsLocks bool
	deleted    int                     // rows to delete, over all parts
	committed  []*twophase.Participant // what the commit has done

	held      []*columnar.Batch // buffered copies of the unsent rows, in order
	heldRows  int
	heldBytes int     // of variable-length values
	uploads   uploads // of rows
	streamed  bool    // set before the first batch is streamed, and kept by a restart

	run      keylessRun
	replay   replayBuffer
	kept     rowCopy
	handover handover
}

// Begin starts a transaction on a table. It contacts no worker yet.
func (c *Client) Begin(table *catalog.Table, opts Options) (*Writer, error) {
	if table.Lock != nil {
		return nil, cluster.Locked(table)
	}
	router, err := routerOf(table)
	if err != nil {
		return nil, fmt.Errorf("routing rows of table %s: %w", table.QualifiedName(), err)
	}
	w := &Writer{
		cfg: &c.cfg, opts: opts, bound: table,
		layout: layout{
			cluster: c.cfg.Cluster, snap: c.cfg.Cluster.Current(), table: table, router: router, parts: make([]*writePart, len(table.Tablets)),
		},
	}
	w.txn = transaction{cfg: w.cfg, layout: &w.layout, heartbeat: c.cfg.Commits.NewHeartbeat(), renewed: time.Now()}
	w.draft, err = flightproto.EncodeDraft(table)
	if err != nil {
		return nil, err
	}
	w.txn.id = w.newID()
	if opts.Collect != nil {
		w.role = subtransaction
		w.DisablePresplit() // The tablets that a split makes cannot be read at the snapshot.
	}
	return w, nil
}

func (w *Writer) newID() string {
	if w.opts.ParentID != "" {
		return flightproto.SubtransactionID(w.opts.ParentID, cluster.NewID())
	}
	return cluster.NewID()
}

// ID returns the id under which the write is staged.
func (w *Writer) ID() string { return w.txn.id }

// isSubtransaction reports whether the writer only stages rows for a parent transaction.
func (w *Writer) isSubtransaction() bool { return w.role == subtransaction }

// Assigns reports whether the write may give new values to some columns.
func (w *Writer) Assigns(columns []int) bool {
	return w.Assigned == nil || w.table.MayChange(columns, w.Assigned)
}

// RemoveKeys records that the write takes values from the columns that r references. The writer
// must be a subtransaction.
func (w *Writer) RemoveKeys(r catalog.Reference, keys *constraint.Keys) {
	w.pending.References.Remove(r, keys)
}

// ActOnKeys is constraint.References.Act for keys of RemoveKeys.
func (w *Writer) ActOnKeys(r catalog.Reference, keys *constraint.Keys) {
	w.pending.References.Act(r, keys)
}

// Replaces is constraint.References.Replace for the write.
func (w *Writer) Replaces(old *columnar.Batch, ordinals []int) {
	if len(ordinals) > 0 {
		w.pending.References.Replace(w.table, old, ordinals)
	}
}

// Schema returns the physical schema of the rows that Write takes.
func (w *Writer) Schema() *arrow.Schema {
	w.makeSchema.Do(func() { // Concurrent uploads ask for it.
		fields := make([]arrow.Field, len(w.bound.Columns))
		for i, c := range w.bound.Columns {
			fields[i] = arrow.Field{Name: c.Name, Type: catalog.PhysicalType(c.Type), Nullable: c.Nullable}
		}
		w.schema = arrow.NewSchema(fields, nil)
	})
	return w.schema
}

// Written returns the number of rows passed to Write so far.
func (w *Writer) Written() int64 { return w.rows }

// Deleted returns the number of distinct rows that a committed write deleted.
func (w *Writer) Deleted() int64 { return int64(w.deleted) }

// Write adds rows, with one physical vector per column of the table. It does not retain the batch. It computes the
// generated columns and enforces the constraints.
func (w *Writer) Write(ctx context.Context, b *columnar.Batch) error {
	if b.Rows() == 0 {
		return nil
	}
	meter := usage.From(ctx)
	meter.Tick()
	defer meter.Tick()
	if w.rules == nil {
		var err error
		w.rules, err = rowrules.New(w.opts.State.Context(ctx), w.table, w.cfg.Budget)
		if err != nil {
			return err
		}
		w.rules.OnlyAssigned(w.Assigns)
	}
	return w.rules.Apply(ctx, b, func(rows *columnar.Batch) error { return w.add(ctx, rows) })
}

// add holds or streams rows that have passed the table's rules.
func (w *Writer) add(ctx context.Context, b *columnar.Batch) error {
	w.assertCollecting()
	w.rows += int64(b.Rows())
	if err := w.pending.Note(ctx, w.cfg.Budget, w.table, b, w.Assigns); err != nil {
		return err
	}
	return w.hold(ctx, b)
}

// hold buffers a copy of a batch until there are enough rows to stream. Once the write is streaming, it buffers only if
// coalesces is true.
func (w *Writer) hold(ctx context.Context, b *columnar.Batch) error {
	if w.held == nil && w.streaming() && (!w.coalesces() || b.Rows() >= batchsize.HeldRows) {
		return w.stream(ctx, b)
	}
	if w.held == nil && !w.streaming() {
		if err := w.awaitLastTablet(ctx, statusTimeout); err != nil {
			return err
		}
	}
	w.held = append(w.held, b.Clone())
	w.heldRows += b.Rows()
	w.heldBytes += exec.VariableBytes(b)
	full := w.heldRows >= batchsize.HeldRows || w.heldBytes >= HoldBytes
	switch {
	case full || w.skipsAnchor() || writepath.Upload.Forced():
		return w.streamHeld(ctx)
	case w.streaming(): // The tablets must not drop the transaction as idle.
		return w.renewStreamed(ctx)
	}
	return nil
}

// coalesceTablets is the number of tablets from which batches are coalesced.
const coalesceTablets = 16

// coalesces reports whether batches are concatenated before they are routed. Each tablet then gets a longer run of
// rows. For rows that arrive tablet by tablet, as in an UPDATE, many Begins can also be sent concurrently.
func (w *Writer) coalesces() bool {
	return len(w.parts) >= coalesceTablets && (w.patch() != nil || !w.table.Keyless())
}

// streamHeld streams the rows that are held.
func (w *Writer) streamHeld(ctx context.Context) error {
	held := w.held
	w.held, w.heldRows, w.heldBytes = nil, 0, 0
	if len(held) > 1 && w.coalesces() {
		all, err := batchutil.Concat(held)
		if err != nil {
			return fmt.Errorf("gathering the rows of a write: %w", err)
		}
		held = []*columnar.Batch{all}
	}
	for _, b := range held {
		if err := w.stream(ctx, b); err != nil {
			return err
		}
	}
	return nil
}

// HoldBytes is the size from which a write of few rows is streamed too.
const HoldBytes = 8 << 20
