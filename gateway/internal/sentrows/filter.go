package sentrows

import (
	"context"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/flightproto"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/spill"
	"skein/internal/exec/vec"
	"skein/planner"
)

// deferredBytes is how much of a forwarded result is only copied, so that a small result is never decoded.
const deferredBytes = 256 << 10

// ErrDiffers says that two runs of a query do not combine into one result.
var ErrDiffers = errors.New("a second run of the query has returned other rows")

// Filter passes each row of a result once, over any number of runs at one snapshot. If it cannot record the rows, it
// still passes those of the current run, and Rewind fails. It is not safe for concurrent use.
type Filter struct {
	root   planner.Node
	shape  shape
	broken error // why the log is incomplete
	log    keyLog
	sum    uint64 // of the checks in the log
	rows   int64  // passed

	// The rows of earlier runs that this run has not returned yet.
	awaited    multiset
	awaitedSum uint64
	account    *mem.Account // of awaited, or nil
	held       *spill.Log   // the new rows of an uncertain shape, or nil

	decoder   decoder
	deferred  []encoded // passed, and not in the log yet
	forwarded int       // bytes

	body   []byte
	hashes []hash
	sel    []int32
}

// NewFilter returns the Filter of a query. public is the schema of its messages, if it has any. The Filter keeps 8 bytes
// for each row in space. The caller closes it.
func NewFilter(root planner.Node, public *arrow.Schema, space *mem.SpillSpace) *Filter {
	f := &Filter{root: root, log: keyLog{space: space}, decoder: decoder{public: public}}
	f.shape, f.broken = shapeOf(root)
	return f
}

// Rows returns the number of rows that have passed.
func (f *Filter) Rows() int64 { return f.rows }

// Err returns why no further run is possible, or nil.
func (f *Filter) Err() error { return f.broken }

// Batch returns the rows of b that the client lacks, which may be none. They are valid until the next call.
func (f *Filter) Batch(b *columnar.Batch) (*columnar.Batch, error) {
	if f.awaited.left == 0 {
		f.rows += int64(b.Rows())
		f.hashAndRecord(b)
		return b, nil
	}
	f.hashes, f.sel = hashRows(f.hashes, b, f.shape.columns), f.sel[:0]
	for i := range b.Rows() {
		switch row := vec.RowAt(b.Sel, i); {
		case f.awaited.remove(f.hashes[row].key):
			f.awaitedSum -= f.hashes[row].check
		case f.shape.prefix && f.awaited.left > 0:
			return nil, ErrDiffers
		case f.rows+int64(len(f.sel)) != f.shape.limit:
			f.sel = append(f.sel, int32(row))
		}
	}
	if f.awaited.left == 0 {
		f.dropAwaited()
	}
	if len(f.sel) == 0 {
		return &columnar.Batch{}, nil
	}
	rest := &columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: f.sel}
	if f.held != nil {
		return &columnar.Batch{}, f.held.Append(rest)
	}
	f.rows += int64(len(f.sel))
	f.record(rest)
	return rest, nil
}

// Flush passes the rows that were held back to emit, if they have turned out to be new. Call it after each Batch and Message.
func (f *Filter) Flush(emit func(*columnar.Batch) error) error {
	if f.held == nil || f.awaited.left > 0 {
		return nil
	}
	defer f.dropHeld()
	cursor := spill.LogCursor{Log: f.held}
	defer cursor.Release()
	for i := range f.held.Len() {
		b, err := cursor.Load(f.held.Entry(i))
		if err != nil {
			return err
		}
		f.rows += int64(b.Rows())
		f.hashAndRecord(b)
		if err := emit(b); err != nil {
			return err
		}
	}
	return nil
}

func (f *Filter) dropHeld() {
	if f.held != nil {
		_ = f.held.Reset() // The file is unlinked, and its content is not needed.
	}
	f.held = nil
}

// Message is Batch for encoded rows. It returns nil if the caller may forward the whole message. It does not release m.
func (f *Filter) Message(m *flightproto.Message) (*columnar.Batch, error) {
	whole := f.awaited.left == 0
	if whole && f.broken != nil {
		f.rows += m.Rows
		return nil, nil
	}
	header, body, err := m.Copy(f.body)
	if err != nil {
		return nil, err
	}
	f.forwarded += len(header) + len(body)
	if whole && f.forwarded <= deferredBytes {
		f.deferred, f.body, f.rows = append(f.deferred, encoded{header, body}), nil, f.rows+m.Rows
		return nil, nil
	}
	f.body = body
	b, err := f.decoder.decode(encoded{header, body})
	if err == nil {
		b, err = f.Batch(b)
	}
	if whole {
		return nil, err
	}
	return b, err
}

func (f *Filter) hashAndRecord(b *columnar.Batch) {
	if f.broken == nil {
		f.hashes = hashRows(f.hashes, b, f.shape.columns)
		f.record(b)
	}
}

// record adds the selected rows of the batch that was hashed last to the log.
func (f *Filter) record(b *columnar.Batch) {
	if f.broken != nil {
		return
	}
	tail, sum := slices.Grow(f.log.tail, b.Rows()), f.sum
	for i := range b.Rows() {
		h := f.hashes[vec.RowAt(b.Sel, i)]
		tail, sum = append(tail, h.key), sum+h.check
	}
	f.log.tail, f.sum = tail, sum
	f.broken = f.log.flush()
	if f.broken != nil {
		f.log.close()
	}
}

// Rewind prepares for another run. The sent rows take 8 bytes each of the environment's budget, or else of its disk.
func (f *Filter) Rewind(ctx context.Context, env *operator.Env) error {
	for ; len(f.deferred) > 0; f.deferred = f.deferred[1:] {
		b, err := f.decoder.decode(f.deferred[0])
		if err != nil {
			return err
		}
		f.hashAndRecord(b)
	}
	if f.broken != nil {
		return f.broken
	}
	if f.dropHeld(); f.shape.uncertain {
		f.held = spill.NewLog("a resumed result", flightproto.PhysicalSchema(f.root.Schema()), env)
	}
	f.dropAwaited()
	f.account, f.awaitedSum = mem.NewOverflowAccount(env.Budget, owner, operator.SpillSpace(env)), f.sum
	keys, err := f.log.load(ctx, f.account)
	if err == nil {
		f.awaited, err = newMultiset(ctx, keys)
	}
	return err
}

// Finish checks, after a complete run, that the client has the whole result and nothing else.
func (f *Filter) Finish() error {
	if f.awaited.left == 0 && f.awaitedSum == 0 || f.awaited.left > 0 && f.rows == f.shape.limit {
		return nil
	}
	return ErrDiffers
}

func (f *Filter) dropAwaited() {
	if f.account != nil {
		f.account.Close()
	}
	f.awaited, f.account = multiset{}, nil
}

// Close frees the memory and the files.
func (f *Filter) Close() {
	f.dropAwaited()
	f.dropHeld()
	f.log.close()
}
