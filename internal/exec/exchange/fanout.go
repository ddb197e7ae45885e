package exchange

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/planner"
)

// Fanout delivers one operator's rows to several consumers through bounded
// queues: it is the producing end of a repartition or broadcast exchange.
//
// The input runs in one goroutine, started by the first Next of any output. A
// full queue stops it, so the slowest consumer sets the pace, unless another one
// has nothing to read: then what comes for one that does not read on is put
// aside, in memory and then on disk. Closing an output drops what is addressed to it and lets the others go on; when all are
// closed the input is stopped and closed. An error of the input reaches every
// output that is still open.
type Fanout struct {
	input   operator.Operator
	ctx     context.Context
	cancel  context.CancelCauseFunc
	route   router
	outputs []*fanoutOutput
	start   sync.Once
	wg      sync.WaitGroup

	env      *operator.Env     // what is put aside is charged to its budget and spilled as it says
	limit    int               // of each queue
	changed  chan struct{}     // a token when an output has changed
	full     []*fanoutOutput   // send's own
	logged   columnar.Unpacker // putAside's own
	patience time.Duration     // with a consumer that does not read while another waits

	mu       sync.Mutex
	open     int
	running  bool
	finished bool  // the input is closed
	over     bool  // nothing more comes
	err      error // of the input; set before over
}

// router copies the rows of a batch to the queues they belong to.
type router interface {
	add(f *Fanout, b *columnar.Batch) error
	// end sends the rows that are still gathered.
	end(f *Fanout) error
	// close gives the memory of unsent rows back.
	close()
	schema() *arrow.Schema
}

// Partitioning says how rows are divided: by a hash of the key columns, so that
// equal keys, from whatever producer, go to the partition of the same number.
type Partitioning struct {
	Keys       []int
	Partitions int
	// Grain is how many low bits of the only key, an integer, do not count. Rows
	// that come in the order of their keys then go on in runs, and consumers meet
	// keys that lie close together.
	Grain uint
	// Owners, if there are any, are the partitions of the buckets of a table: rows go
	// where those of the table with the same keys are.
	Owners []int32
	// RunRows, if above 0, sends runs of so many rows to the partitions in turn.
	RunRows int
	// KeyLows, without Owners and RunRows, are the lowest encoded keys of the partitions.
	KeyLows [][]byte
	// Independent says that no consumer waits for another. A slow one then stops the input,
	// and no rows are spilled for it.
	Independent bool
	// SpreadNulls lets rows with a NULL among their keys go anywhere: evenly.
	SpreadNulls bool
	// Spread are values of the only key whose rows go to any partition, in turns, and
	// Copied those whose rows go to every one.
	Spread, Copied []*planner.Literal
}

func (p Partitioning) check(schema *arrow.Schema) error {
	if err := execerr.CheckOrdinals("repartition key", p.Keys, schema); err != nil {
		return err
	}
	if p.RunRows > 0 && p.Partitions > 0 && len(p.Keys)+len(p.Owners) == 0 {
		return nil
	}
	if len(p.Keys) == 0 || p.Partitions < 1 || len(p.KeyLows) > p.Partitions {
		return execerr.Malformed("a repartition over %d keys to %d consumers", len(p.Keys), p.Partitions)
	}
	for _, k := range p.Keys {
		t := schema.Field(k).Type
		if _, err := hashing.NewKeyEncoder([]int{k}, []arrow.DataType{t}, hashing.Seed{}); err != nil {
			return err
		}
	}
	if t := schema.Field(p.Keys[0]).Type; p.Grain > 0 && (len(p.Keys) > 1 || p.Grain > 63 || !arrow.IsInteger(t.ID())) {
		return execerr.Malformed("a repartition over %d keys, the first of type %s, leaves %d bits out", len(p.Keys), t, p.Grain)
	}
	if len(p.Spread)+len(p.Copied) > 0 && (len(p.Keys) > 1 || p.Grain > 0 || len(p.Owners) > 0) {
		return execerr.Malformed("a repartition by %d keys, which leaves %d bits out and follows %d buckets, has frequent keys", len(p.Keys), p.Grain, len(p.Owners))
	}
	return p.checkOwners()
}

// NewPartitioner splits input into one output per partition. queue is how many
// batches may wait for each consumer before others have to wait for it. ctx governs
// the goroutine that runs input. Waiting and partly filled batches are charged to
// env's budget; what outgrows the queues is spilled as env says.
func NewPartitioner(ctx context.Context, input operator.Operator, by Partitioning, queue int, env *operator.Env) (*Fanout, error) {
	if err := by.check(input.Schema()); err != nil {
		return nil, err
	}
	r := &hashRouter{
		hasher: hashing.PartitionHasher{Keys: by.Keys},
		grain:  by.Grain,
		acct:   mem.NewWorkingAccount(env.Budget, "repartition"),
		spare:  &spareStores{limit: by.Partitions * (queue + 2)},
		stores: make([]*rowstore.Store, by.Partitions),
		place:  newModulus(by.Partitions),
		ends:   make([]int32, by.Partitions),
		gone:   make([]bool, by.Partitions),
		in:     input.Schema(),
		spread: by.SpreadNulls,
	}
	if len(by.Spread)+len(by.Copied) > 0 {
		var err error
		if r.frequent, err = newFrequentKeys(by); err != nil {
			return nil, err
		}
	}
	r.divider = newDivider(by)
	for i := range r.stores {
		store, err := rowstore.New(r.in, r.acct)
		if err != nil {
			return nil, err
		}
		r.stores[i] = store
	}
	f := newFanout(ctx, input, r, by.Partitions, queue, env)
	if by.Independent {
		f.patience = math.MaxInt64 / unreadPatience
	}
	return f, nil
}

// NewTee sends all rows of input to each of consumers outputs. The other
// arguments are those of NewPartitioner.
func NewTee(ctx context.Context, input operator.Operator, consumers, queue int, env *operator.Env) (*Fanout, error) {
	if consumers < 1 {
		return nil, execerr.Malformed("a broadcast to %d consumers", consumers)
	}
	compact, err := operator.NewCompact(input, env.Budget)
	if err != nil {
		return nil, err
	}
	return newFanout(ctx, compact, &teeRouter{in: input.Schema(), acct: mem.NewWorkingAccount(env.Budget, "broadcast")}, consumers, queue, env), nil
}

func newFanout(ctx context.Context, input operator.Operator, route router, n, queue int, env *operator.Env) *Fanout {
	f := &Fanout{input: input, route: route, open: n, env: env.Shared(), limit: max(1, queue), patience: spillAfter, changed: make(chan struct{}, 1)}
	f.ctx, f.cancel = context.WithCancelCause(ctx)
	mem.Register(env.Budget, mem.Queues, n)
	for range n {
		f.outputs = append(f.outputs, &fanoutOutput{
			fanout: f, wake: make(chan struct{}, 1), stalledAt: -1, aside: make(chan struct{}, 1),
		})
	}
	return f
}

// Outputs are the consuming ends, one per partition or consumer. Each may be
// used by a goroutine of its own and must be closed.
func (f *Fanout) Outputs() []operator.Operator {
	out := make([]operator.Operator, len(f.outputs))
	for i, o := range f.outputs {
		out[i] = o
	}
	return out
}

// Close closes all outputs and waits for the input to be closed. No output may
// be in a call of Next, unless ctx has ended.
func (f *Fanout) Close() error {
	var first error
	for _, o := range f.outputs {
		if err := o.Close(); err != nil && first == nil {
			first = err
		}
	}
	f.wg.Wait()
	return first
}

// ownedBatch is a batch whose memory nobody reuses before all of refs outputs
// have released it.
type ownedBatch struct {
	batch columnar.PackedBatch
	acct  *mem.Account
	store *rowstore.Store // that the batch is a view of, and
	spare *spareStores    // where that goes for reuse; nil to leave both to the collector
	mu    sync.Mutex
	refs  int
	bytes int64 // that acct held when the batch was sent
}

func (b *ownedBatch) release() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refs--
	if b.refs > 0 || b.spare != nil && b.spare.put(b.store, b.acct) {
		return
	}
	b.acct.Close()
}

func (f *Fanout) run() {
	defer f.wg.Done()
	err := execerr.Guard("sending rows to an exchange", func() error {
		for {
			b, err := f.input.Next(f.ctx)
			if err != nil {
				return err
			}
			if b == nil {
				return f.route.end(f)
			}
			if err := f.route.add(f, b); err != nil {
				return err
			}
		}
	})
	if e := f.finish(); err == nil {
		err = e
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err, f.over = err, true
	for _, o := range f.outputs {
		o.notify()
	}
}

// finish closes the input once.
func (f *Fanout) finish() error {
	f.mu.Lock()
	done := f.finished
	f.finished = true
	f.mu.Unlock()
	if done {
		return nil
	}
	return execerr.Guard("closing an exchange", f.input.Close)
}

// begin starts the goroutine unless it runs or all outputs are closed.
func (f *Fanout) begin() {
	f.start.Do(func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.open > 0 {
			f.running = true
			f.wg.Add(1)
			go f.run()
		}
	})
}
