package join

import (
	"context"
	"sync"
	"sync/atomic"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/keyindex"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rangeindex"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/spill"
	"skein/internal/exec/vec"
	"skein/planner"
	"skein/sqlstate"
)

// buildSide is the build side of a join, shared by its probing parts. A strict key is one in which NULL matches
// nothing. Rows with a NULL strict key are stored only if the join emits or counts them. Without keys, every row is a
// candidate.
type buildSide struct {
	spec  *joinSpec
	input inputParts
	acct  *mem.Account
	env   *operator.Env
	depth int
	parts int // number of probing parts
	seed  hashing.Seed

	mu      sync.Mutex
	state   chan struct{} // closed when building has ended; nil before it began
	users   int           // parts that are not closed
	probing int           // parts whose probe input has not ended
	err     error
	// probed is closed when all probe inputs have ended, or when a part is closed before that.
	probed    chan struct{}
	abandoned bool         // a part was closed before its probe input ended
	taken     atomic.Int64 // rows that the parts have taken for the final pass

	inputClosed bool

	store  *rowstore.Store
	widest int // bounds the variable-length bytes of one stored row
	// One of these gives each key an id, unless the store is empty.
	keys  *keyindex.Index
	table hashing.Table
	// The rows with key id k are rows[starts[k]:starts[k+1]], in the order of
	// their arrival. Both are nil when keys are unique: row k then has key k.
	starts []int32
	rows   []int32
	nulls  []int32 // stored rows with a null in a strict key
	// ranges, if not nil, finds the candidates of a probe row in place of rows. It has an index for
	// each range of the join.
	ranges         []*rangeindex.Index
	nearestMatches *nearestMatches // of a nearest join that stores the left rows
	patterns       nullGroups      // of a mark join with joinSpec.nullable

	hits  bitset // build rows that have a match, if the join tracks them
	maybe bitset // of a mark join: rows for which a comparison was NULL
	// ownHits has a private set for each part, if no part reads hits before the final pass. A join that emits no pairs
	// records key ids there instead of rows.
	ownHits []bitset
	// passed has, by position in rows, the end of the run of matched rows that starts there. It is nil if unused.
	passed []int32
	// For a mark join that builds on the left: whether the right side had any row, and any NULL key.
	probedRows, probedNull atomic.Bool

	filters []*operator.DynamicFilter // by key; nil where there is none
	bounds  []boundFilter
	sought  soughtKeys
	pushed  []pushedFilter // filters pushed down by joins above

	spill *joinSpill // set when the side did not fit in memory
}

// bitset is a set of rows that several goroutines may add to.
type bitset []uint32

func (b bitset) has(row int32) bool {
	return atomic.LoadUint32(&b[row>>5])&(1<<(row&31)) != 0
}

// add returns whether the row was in the set before.
func (b bitset) add(row int32) bool {
	bit := uint32(1) << (row & 31)
	if atomic.LoadUint32(&b[row>>5])&bit != 0 {
		return true
	}
	return atomic.OrUint32(&b[row>>5], bit)&bit != 0
}

// await builds the side, or waits for the part that does.
func (s *buildSide) await(ctx context.Context) error {
	s.mu.Lock()
	state := s.state
	mine := state == nil
	if mine {
		state = make(chan struct{})
		s.state = state
	}
	s.mu.Unlock()
	if mine {
		s.err = execerr.Guard("building a join", func() error { return s.load(ctx) })
		if isDataError(s.err) { // The query may go on, so the producers must not wait for this input. See buildFailed.
			_ = s.closeInput() // The first error counts.
		}
		close(state)
		return s.err
	}
	if err := s.waitFor(ctx, state); err != nil {
		return err
	}
	return s.err
}

// waitFor waits until another part closes a channel.
func (s *buildSide) waitFor(ctx context.Context, done <-chan struct{}) (err error) {
	operator.Unmetered(s.env.Profile, func() {
		select {
		case <-done:
		case <-ctx.Done():
			err = execerr.Canceled(ctx)
		}
	})
	return err
}

// keepsNulls reports whether rows with a null in a strict key are stored.
func (s *buildSide) keepsNulls() bool {
	return s.spec.markBuild || s.spec.kind == planner.MarkJoin
}

// load reads the build input to its end and closes it.
func (s *buildSide) load(ctx context.Context) error {
	var err error
	s.store, err = rowstore.New(s.input.Schema(), s.acct)
	if err != nil {
		return err
	}
	if len(s.spec.buildKeys) == 0 {
		err = s.consume(ctx, func(b *columnar.Batch) error { return s.store.Append(b.Cols, b.Sel, b.Len) })
		if err == nil {
			err = s.indexRange(ctx, nil)
		}
		if err == nil {
			err = s.indexNearest(ctx)
		}
		if err == nil {
			err = s.makeSets()
		}
	} else {
		err = s.loadKeyed(ctx)
	}
	if err != nil {
		return err
	}
	if s.spill == nil {
		s.widest = s.store.MaxRowBytes()
		s.makeFilters()
		if s.keys != nil && s.keys.ComparesColumns() {
			return s.closeInput() // comparisons on a dictionary column are not safe for concurrent use
		}
		if err := s.store.EncodeDictionaries(); err != nil && !mem.IsOutOfMemory(err) {
			return err // without memory the strings stay as they are
		}
	}
	return s.closeInput()
}

// makeSets allocates the bitsets in which the join tracks matches.
func (s *buildSide) makeSets() error {
	if !s.spec.markBuild {
		return nil
	}
	words := (s.store.Len() + 31) / 32
	var err error
	var set []uint32
	if set, err = mem.Grow[uint32](s.acct, nil, words); err != nil {
		return err
	}
	s.hits = set[:words]
	if !s.spec.single && (s.spec.pairs || len(s.spec.buildKeys) > 0 && s.spec.residual == nil && s.spec.nullable == nil) {
		for range s.parts {
			if set, err = mem.Grow[uint32](s.acct, nil, words); err != nil {
				return err
			}
			s.ownHits = append(s.ownHits, set[:words])
		}
	}
	if !s.spec.pairs && s.spec.residual != nil && s.rows != nil {
		s.passed, err = mem.Grow[int32](s.acct, nil, len(s.rows))
		if err != nil {
			return err
		}
		s.passed = s.passed[:len(s.rows)]
	}
	if s.spec.kind != planner.MarkJoin {
		return nil
	}
	if set, err = mem.Grow[uint32](s.acct, nil, words); err != nil {
		return err
	}
	s.maybe = set[:words]
	return nil
}

func (s *buildSide) loadKeyed(ctx context.Context) error {
	s.store.InlineStrings()
	l := &keyLoader{side: s}
	err := s.consume(ctx, func(b *columnar.Batch) error {
		if s.spill != nil {
			return s.spill.addBuild(b)
		}
		add := func() error { return l.add(b) }
		var err error
		if s.store.Len() == 0 {
			err = mem.Overcommit(s.acct, add)
		} else {
			err = add()
		}
		if s.canSpill(err) {
			return s.startSpill(ctx, b)
		}
		return err
	})
	if err != nil || s.spill != nil {
		return err
	}
	if rowstore.BatchEnd(s.store.Cols, 0, s.store.Len()) == s.store.Len() {
		// Repartitioning would not help if other operators hold the whole budget.
		err = mem.Overcommit(s.acct, func() error { return s.finish(ctx) })
	} else {
		err = s.finish(ctx)
	}
	if s.canSpill(err) {
		return s.startSpill(ctx, nil)
	}
	return err
}

// finish builds the structures that the probing parts need besides the rows.
func (s *buildSide) finish(ctx context.Context) error {
	if err := s.index(ctx); err != nil {
		return err
	}
	if err := s.indexNearest(ctx); err != nil {
		return err
	}
	return s.makeSets()
}

func (s *buildSide) canSpill(err error) bool {
	return err != nil && sqlstate.CodeOf(err) == sqlstate.OutOfMemory && operator.CanSpill(s.env) && s.spec.kind != planner.MarkJoin &&
		s.depth < spill.MaxDepth
}

// keyLoader adds batches to a keyed build side.
type keyLoader struct {
	side *buildSide
	sel  []int32
}

// add stores a batch. If it runs out of memory, none of the batch is stored.
func (l *keyLoader) add(b *columnar.Batch) error {
	s := l.side
	rows := vec.SelectNonNull(b.Cols, s.spec.strictBuild, b.Sel, b.Len, &l.sel)
	keyed := b.Rows()
	if rows != nil {
		keyed = len(rows)
	}
	nulls := b.Rows() - keyed
	before := s.store.Len()
	if keyed > 0 {
		if err := s.store.Append(b.Cols, rows, b.Len); err != nil {
			s.store.Truncate(before)
			return err
		}
	}
	if nulls > 0 && s.keepsNulls() {
		return l.addNulls(b, before)
	}
	return nil
}

// addNulls stores the rows of b that have a null in a strict key. On failure
// the store is cut back to before rows.
func (l *keyLoader) addNulls(b *columnar.Batch, before int) error {
	s := l.side
	l.sel = l.sel[:0]
	for i := range b.Rows() {
		row := vec.RowAt(b.Sel, i)
		for _, k := range s.spec.strictBuild {
			if b.Cols[k].IsNull(row) {
				l.sel = append(l.sel, int32(row))
				break
			}
		}
	}
	at := int32(s.store.Len())
	err := s.store.Append(b.Cols, l.sel, len(l.sel))
	if err == nil {
		s.nulls, err = mem.Grow(s.acct, s.nulls, len(l.sel))
	}
	if err != nil {
		s.store.Truncate(before)
		return err
	}
	for i := range l.sel {
		s.nulls = append(s.nulls, at+int32(i))
	}
	return nil
}

// hitKey adds the rows of a key to the hits.
func (s *buildSide) hitKey(id int32) {
	if s.starts == nil {
		s.hits.add(id)
		return
	}
	for _, row := range s.rows[s.starts[id]:s.starts[id+1]] {
		if s.hits.add(row) {
			break // the part that marked a key's first row marks all its rows
		}
	}
}

// endProbe is called once by every part whose probe input has ended, and
// returns true to the last one.
func (s *buildSide) endProbe() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.probing--
	if s.probing == 0 {
		close(s.probed)
	}
	return s.probing == 0
}

// abandon is called by a part that is closed before the end of its probe input. There will be no final pass.
func (s *buildSide) abandon() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.abandoned {
		s.abandoned = true
		close(s.probed)
	}
}

// free drops the indexes and bitsets, and releases the build side's memory.
func (s *buildSide) free() {
	s.table, s.ranges, s.starts, s.rows, s.nulls, s.hits, s.maybe, s.passed = nil, nil, nil, nil, nil, nil, nil, nil
	s.nearestMatches.close()
	s.keys, s.ownHits, s.patterns.groups, s.nearestMatches = nil, nil, nil, nil
	s.acct.Close()
}

// release is called once by every part; the last one frees everything.
func (s *buildSide) release() error {
	s.mu.Lock()
	s.users--
	last := s.users == 0
	s.mu.Unlock()
	if !last {
		return nil
	}
	s.store = nil
	s.free()
	err := s.closeInput()
	if e := s.spill.close(); err == nil {
		err = e
	}
	return err
}
