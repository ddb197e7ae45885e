package join

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
	"skein/planner"
)

// This file implements nearest joins, which pair a left row only with the first of its matches in an order. The build
// side has a range index on the one inequality.
//
// If the right side is the build side, each left row looks up its nearest row. If the left side is, each right row is
// recorded at the nearest left row that accepts it, where only the best one (the winner) is kept. The final pass
// propagates winners to the more distant left rows. The right input is then neither stored nor sorted.

// setNearest checks the order of a nearest join, which may be nil.
func (s *joinSpec) setNearest(op *planner.HashJoin, left, right *arrow.Schema) error {
	s.nearest = op.Nearest
	if s.nearest == nil {
		return nil
	}
	plain := (s.kind == planner.InnerJoin || s.kind == planner.LeftJoin) && len(s.ranged) == 1 && len(s.ranged[0].Bounds) == 1 && s.ranged[0].Rest == nil
	for _, k := range s.nearest {
		if err := execerr.CheckOrdinals("nearest key", []int{k.Column}, right); err != nil {
			return err
		}
		plain = plain && vec.ExactPrefixes(right.Field(k.Column).Type)
	}
	if !plain {
		return s.setBackward(op, left.NumFields(), right.NumFields())
	}
	s.markBuild = s.buildLeft
	return nil
}

// orderCoder encodes right rows as words that compare in the join's order. The first key is never NULL in a match, and
// takes one word. Each further key takes a NULL flag and a value.
type orderCoder struct {
	keys   []planner.SortKey
	column []uint64
}

func (c *orderCoder) width() int { return 2*len(c.keys) - 1 }

// encode fills dst with the words of the selected rows, one row after another.
func (c *orderCoder) encode(dst []uint64, cols []*columnar.Vector, sel []int32) {
	width := c.width()
	if width == 1 {
		sorting.Prefixes(dst, cols[c.keys[0].Column], sel, c.keys[0])
		return
	}
	c.column = vec.Resize(c.column, len(dst)/width)
	for k, key := range c.keys {
		v := cols[key.Column]
		sorting.Prefixes(c.column, v, sel, key)
		for i, row := range vec.Rows(sel, len(c.column)) {
			dst[i*width+2*k] = c.column[i]
			if k > 0 {
				dst[i*width+2*k-1] = uint64(kernel.BoolToInt(v.IsNull(int(row)) != key.NullsFirst))
			}
		}
	}
}

// indexNearest completes the index of a nearest join, after the equality keys are indexed.
func (s *buildSide) indexNearest(ctx context.Context) error {
	n := s.store.Len()
	if s.spec.nearest == nil || n == 0 {
		return nil
	}
	if s.ranges == nil { // the keys are unique
		keyOf, err := mem.Grow[int32](s.acct, nil, n)
		if err != nil {
			return err
		}
		defer mem.Free(s.acct, keyOf)
		if err := s.indexRange(ctx, vec.AppendRange(keyOf, 0, n)); err != nil {
			return err
		}
	}
	coder := &orderCoder{keys: s.spec.nearest}
	if s.spec.buildLeft {
		return s.startContest(coder.width())
	}
	if len(coder.keys) == 1 {
		return nil
	}
	width := coder.width()
	words, err := mem.Grow[uint64](s.acct, nil, n*width)
	if err != nil {
		return err
	}
	defer mem.Free(s.acct, words)
	cols := vec.ForSchema(s.input.Schema())
	for lo, hi := 0, 0; lo < n; lo = hi {
		if err := execerr.Canceled(ctx); err != nil {
			return err
		}
		hi = rowstore.BatchEnd(s.store.Cols, lo, n)
		for _, k := range coder.keys {
			s.store.Cols[k.Column].View(lo, hi, cols[k.Column])
		}
		coder.encode(words[lo*width:hi*width], cols, nil)
	}
	of := func(row int32) []uint64 { return words[int(row)*width : int(row+1)*width] }
	return s.ranges[0].BreakTies(func(a, b int32) bool { return slices.Compare(of(a), of(b)) < 0 }, s.acct)
}

// nearestPart is the scratch memory of one part of a nearest join that stores the left rows.
type nearestPart struct {
	order   orderCoder
	words   []uint64
	winners []*columnar.Vector
}

// matchNearest looks up all rows of the probe batch.
func (j *joinOp) matchNearest(ctx context.Context) (*columnar.Batch, error) {
	if err := j.startSearch(ctx); err != nil {
		return nil, err
	}
	places := j.search.Nearest(j.pairs.build)
	rows, n := vec.Resize(j.pairs.probe, len(places)), 0
	for i, row := range vec.Rows(j.cur.sel, len(places)) {
		rows[n], places[n] = row, places[i]
		n += kernel.BoolToInt(places[i] >= 0)
	}
	j.pairs.probe, j.pairs.build = rows[:n], places[:n]
	j.endSearch()
	if !j.spec.buildLeft {
		stored := j.build.ranges[0].Rows()
		for i, at := range j.pairs.build {
			j.pairs.build[i] = stored[at]
		}
		return j.finish()
	}
	if n == 0 {
		return nil, nil
	}
	part := &j.nearest
	part.order.keys = j.spec.nearest
	part.words = vec.Resize(part.words, n*part.order.width())
	part.order.encode(part.words, j.cur.batch.Cols, j.pairs.probe)
	return nil, j.build.nearestMatches.enter(ctx, j.cur.batch, j.pairs.probe, j.pairs.build, part.words)
}

// nearestMatches holds the best right row so far for each position of the index over the left rows.
type nearestMatches struct {
	mu    sync.Mutex
	acct  *mem.Account    // of rows, which overflow to mapped files
	rows  *rowstore.Store // a row of NULLs, the winners, and some superseded winners
	width int
	err   error // is final, because winners may be missing from rows
	// By position: the winner in rows or 0, and its words.
	winners []int32
	words   []uint64
	picked  []int32 // scratch: the winners of a batch

	spread   sync.Once
	partners []int32 // by left row, after spread: its match in rows, or 0
}

func (s *buildSide) startContest(width int) (err error) {
	positions, left := len(s.ranges[0].Rows()), s.store.Len()
	c := &nearestMatches{width: width, acct: operator.OverflowAccount(s.env, "nearest join")}
	s.nearestMatches = c
	c.winners, err = mem.Grow[int32](s.acct, nil, positions)
	if err != nil {
		return err
	}
	c.words, err = mem.Grow[uint64](s.acct, nil, positions*width)
	if err != nil {
		return err
	}
	c.partners, err = mem.Grow[int32](s.acct, nil, left)
	if err != nil {
		return err
	}
	c.winners, c.words, c.partners = c.winners[:positions], c.words[:positions*width], c.partners[:left]
	for i := range c.words {
		c.words[i] = math.MaxUint64
	}
	right := s.spec.pairSchema.Fields()[len(s.store.Cols):]
	c.rows, err = rowstore.New(arrow.NewSchema(right, nil), c.acct)
	if err != nil {
		return err
	}
	nulls := make([]*columnar.Vector, len(right))
	for i, f := range right {
		nulls[i] = columnar.NewNull(f.Type, 1)
	}
	return c.store(nulls, nil, 1)
}

// close releases the rows. It accepts a nil receiver.
func (c *nearestMatches) close() {
	if c != nil {
		c.acct.Close()
	}
}

// store appends to c.rows. The first batch may overcommit if the account cannot overflow.
func (c *nearestMatches) store(cols []*columnar.Vector, sel []int32, n int) error {
	if c.rows.Len() > 1 {
		return c.rows.Append(cols, sel, n)
	}
	return mem.Overcommit(c.acct, func() error { return c.rows.Append(cols, sel, n) })
}

// enter records each given row of a batch at its position if it beats the winner there. words has the rows' order keys.
func (c *nearestMatches) enter(ctx context.Context, b *columnar.Batch, rows, places []int32, words []uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = c.compete(ctx, b, rows, places, words)
	}
	return c.err
}

func (c *nearestMatches) compete(ctx context.Context, b *columnar.Batch, rows, places []int32, words []uint64) error {
	width := c.width
	for i, at := range places {
		own, best := words[i*width:][:width], c.words[int(at)*width:][:width]
		if own[0] > best[0] || own[0] == best[0] && c.winners[at] != 0 && slices.Compare(own, best) >= 0 {
			continue
		}
		c.winners[at] = ^rows[i] // until the row is stored
		copy(best, own)
	}
	c.picked = c.picked[:0]
	for i, at := range places {
		if c.winners[at] == ^rows[i] {
			c.winners[at], c.picked = int32(c.rows.Len()+len(c.picked)), append(c.picked, rows[i])
		}
	}
	if len(c.picked) == 0 {
		return nil
	}
	if err := c.store(b.Cols, c.picked, b.Len); err != nil {
		return err
	}
	if c.rows.Len() <= 2*len(c.winners)+threshold.BatchRows.Int() {
		return nil
	}
	return c.dropLosers(ctx)
}

// dropLosers copies the winners to a new store.
func (c *nearestMatches) dropLosers(ctx context.Context) error {
	old, pending := c.rows, []int32{0}
	defer old.Free()
	c.rows = old.CloneEmpty()
	cols := make([]*columnar.Vector, len(old.Cols))
	for i, column := range old.Cols {
		cols[i] = &columnar.Vector{Type: column.Type()}
	}
	for at, next := 0, int32(1); len(pending) > 0 || at < len(c.winners); {
		for ; at < len(c.winners) && len(pending) < threshold.BatchRows.Int(); at++ {
			if c.winners[at] > 0 {
				pending, c.winners[at] = append(pending, c.winners[at]), next
				next++
			}
		}
		if len(pending) == 0 {
			break
		}
		piece := rowstore.BatchRows(old.Cols, pending)
		old.Gather(piece, cols)
		if err := cmp.Or(c.store(cols, nil, len(piece)), execerr.Canceled(ctx)); err != nil {
			return err
		}
		pending = pending[:copy(pending, pending[len(piece):])]
	}
	return nil
}

// finalPassNearest emits the left rows of j.rest with their matches. It returns nil if an inner join has none of them.
func (j *joinOp) finalPassNearest() *columnar.Batch {
	side, c := j.build, j.build.nearestMatches
	c.spread.Do(func() { side.ranges[0].Spread(c.winners, c.partners) })
	left, right := j.rest[:0], j.chosen[:0]
	for _, row := range j.rest {
		if partner := c.partners[row]; partner > 0 || j.spec.keepBuild {
			left, right = append(left, row), append(right, partner)
		}
	}
	j.chosen = right
	if len(left) == 0 {
		return nil
	}
	if n := len(rowstore.BatchRows(c.rows.Cols, right)); n < len(right) {
		j.finalAt, left, right = left[n], left[:n], right[:n]
	}
	if j.nearest.winners == nil {
		j.nearest.winners = vec.ForSchema(j.probe.Schema())
	}
	c.rows.Gather(right, j.nearest.winners)
	return j.out.emit(j.nearest.winners, j.out.gatherBuild(side.store, left), len(left), nil)
}
