package window

import (
	"context"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
	"skein/sqlstate"
)

// run appends the function's values for all complete partitions to result.
func (c *windowCall) run(ctx context.Context, p *partition, result *rowstore.Column) error {
	switch c.call.Func {
	case planner.RowNumber, planner.Rank, planner.DenseRank:
		return c.ranks(p, result)
	case planner.PercentRank, planner.CumeDist:
		return c.fractions(p, result)
	case planner.Ntile:
		return c.ntile(p, result)
	case planner.Lag, planner.Lead:
		return c.shifted(p, result)
	case planner.FirstValue, planner.LastValue, planner.NthValue:
		return c.nth(ctx, p, result)
	}
	return c.aggregate(ctx, p, result)
}

// put appends fixed-width values to a result.
func put[T any](result *rowstore.Column, vals []T) error {
	return result.Append(&columnar.Vector{Type: result.Type(), Len: len(vals), Data: columnar.Bytes(vals)}, nil, len(vals))
}

func (c *windowCall) ranks(p *partition, result *rowstore.Column) error {
	vals, err := scratch[int64](c, p)
	if err != nil {
		return err
	}
	dense, numbers := c.call.Func == planner.DenseRank, c.call.Func == planner.RowNumber
	position, rank, from := c.position, c.rank, p.w.from
	for i, bound := range p.w.bounds[from:p.w.to] {
		if bound == newPartition {
			position, rank = 0, 0
		}
		switch position++; {
		case bound == sameGroup && !numbers:
		case dense:
			rank++
		default:
			rank = position
		}
		vals[from+i] = rank
	}
	c.position, c.rank = position, rank
	return put(result, vals)
}

func (c *windowCall) fractions(p *partition, result *rowstore.Column) error {
	vals, err := scratch[float64](c, p)
	if err != nil {
		return err
	}
	for i := range vals {
		p.seek(i)
		n := float64(p.rows())
		s, e, err := p.peersOf(i)
		if err != nil {
			return err
		}
		switch {
		case c.call.Func == planner.CumeDist:
			vals[i] = float64(e-p.lo) / n
		case n > 1:
			vals[i] = float64(s-p.lo) / (n - 1)
		default:
			vals[i] = 0
		}
	}
	return put(result, vals)
}

// scratch returns an unspecified value for each complete row. It invalidates the last such result.
func scratch[T int64 | uint64 | float64](c *windowCall, p *partition) (_ []T, err error) {
	c.words, err = mem.Grow(c.acct, c.words, p.w.ready)
	if err != nil {
		return nil, err
	}
	return vec.BytesAs[T](columnar.Bytes(c.words[:p.w.ready])), nil
}

// integers reads an integer argument of the complete rows into scratch.
func (c *windowCall) integers(p *partition, arg int) (vals []uint64, isNull func(i int) bool, err error) {
	v := p.w.column(c.call.Args[arg])
	if vals, err = scratch[uint64](c, p); err != nil {
		return nil, nil, err
	}
	hashing.LoadWords(vals, v, nil)
	return vals, v.IsNull, nil
}

// picks is like scratch, in other memory, for the source of every row's value.
func (c *windowCall) picks(p *partition) (_ []int32, err error) {
	c.rows, err = mem.Grow(c.acct, c.rows, p.w.ready)
	if err != nil {
		return nil, err
	}
	return c.rows[:p.w.ready], nil
}

// ntile takes the number of buckets from each partition's first row.
func (c *windowCall) ntile(p *partition, result *rowstore.Column) error {
	args, isNull, err := c.integers(p, 0)
	if err != nil {
		return err
	}
	var narrow []int32
	if c.out.ID() == arrow.INT32 {
		narrow, err = c.picks(p)
	}
	for p.hi < p.w.ready && err == nil {
		p.seek(p.hi)
		switch buckets := int64(args[p.lo]); {
		case isNull(p.lo):
			err = result.Append(columnar.NewNull(c.out, p.rows()), nil, p.rows())
		case buckets <= 0:
			return invalidBuckets()
		case narrow != nil:
			err = put(result, fillTiles(narrow[p.lo:p.hi], buckets, 0, int64(p.rows())))
		default:
			err = put(result, fillTiles(args[p.lo:p.hi], buckets, 0, int64(p.rows())))
		}
	}
	return err
}

func invalidBuckets() error {
	return sqlstate.New(sqlstate.InvalidNtileArgument, "argument of ntile must be greater than zero")
}

// fillTiles numbers the buckets of consecutive rows, and returns tiles. The first is at position from of a partition's rows.
func fillTiles[T int32 | uint64](tiles []T, buckets, from, rows int64) []T {
	size, larger := rows/buckets, rows%buckets // the first buckets have one row more
	tile := 1 + from/(size+1)
	if tile > larger {
		tile = 1 + (from-larger)/size
	}
	for rest := tiles; len(rest) > 0; tile++ {
		n := min(tile*size+min(tile, larger)-from, int64(len(rest)))
		from += n
		for i := range rest[:n] {
			rest[i] = T(tile)
		}
		rest = rest[n:]
	}
	return tiles
}

// Sources of a picked value other than a row.
const (
	pickNull    = -1
	pickDefault = -2
)

func (c *windowCall) shifted(p *partition, result *rowstore.Column) error {
	picks, err := c.picks(p)
	if err != nil {
		return err
	}
	lag, defaults := c.call.Func == planner.Lag, p.w.store.Cols[c.call.Args[2]]
	outside, byRow := int32(pickDefault), !defaults.IsConstant() && defaults.Valid() != nil
	if defaults.IsConstant() && p.w.column(c.call.Args[2]).IsNull(0) {
		outside = pickNull
	}
	if by := p.w.column(c.call.Args[1]); by.Const && !by.IsNull(0) && !byRow && !c.call.IgnoreNulls {
		var offset [1]uint64
		hashing.LoadWords(offset[:], by, p.w.iota[:1])
		distance := int(min(max(int64(offset[0]), -math.MaxInt32), math.MaxInt32))
		if lag {
			distance = -distance
		}
		shiftRows(picks, p.w.bounds, distance, outside)
		return c.pick(p, picks, result)
	}
	offsets, isNull, err := c.integers(p, 1)
	if err != nil {
		return err
	}
	present, err := c.presentRows(p)
	if err != nil {
		return err
	}
	defer present.free(c.acct)
	nullable := p.w.column(c.call.Args[1]).Valid != nil
	for i := range picks {
		p.seek(i)
		offset := int64(offsets[i])
		if lag {
			offset = -offset
		}
		at := int64(i) + offset // an overflow ends outside the partition
		if present != nil && offset != 0 {
			at = present.shift(i, offset)
		}
		switch {
		case nullable && isNull(i):
			picks[i] = pickNull
		case uint64(at-int64(p.lo)) >= uint64(p.rows()):
			picks[i] = outside + int32(kernel.BoolToInt(byRow && defaults.IsNull(i))) // or pickNull
		default:
			picks[i] = int32(at)
		}
	}
	return c.pick(p, picks, result)
}

// shiftRows picks for each row the one at a distance, or outside if that is in another partition.
func shiftRows(picks []int32, bounds []rowBound, distance int, outside int32) {
	bounds = bounds[:len(picks)]
	passed := 0 // rows of the partition on the side of the distance
	if distance <= 0 {
		for i, bound := range bounds {
			passed &= kernel.BoolToInt(bound == newPartition) - 1
			picks[i] = outside ^ (outside^int32(i+distance))&-int32(kernel.BoolToInt(passed >= -distance))
			passed++
		}
		return
	}
	for i := len(bounds) - 1; i >= 0; i-- {
		picks[i] = outside ^ (outside^int32(i+distance))&-int32(kernel.BoolToInt(passed >= distance))
		passed = (passed + 1) & (kernel.BoolToInt(bounds[i] == newPartition) - 1)
	}
}

func (c *windowCall) nth(ctx context.Context, p *partition, result *rowstore.Column) error {
	var counts []uint64
	isNull := func(int) bool { return false }
	if c.call.Func == planner.NthValue {
		var err error
		if counts, isNull, err = c.integers(p, 1); err != nil {
			return err
		}
	}
	picks, err := c.picks(p)
	if err != nil {
		return err
	}
	present, err := c.presentRows(p)
	if err != nil {
		return err
	}
	defer present.free(c.acct)
	var spans []aggregate.Span
	for i := range picks {
		if i%columnar.BatchRows == 0 {
			if err := execerr.Canceled(ctx); err != nil {
				return err
			}
		}
		if spans, err = c.frame.spans(p, i, spans); err != nil {
			return err
		}
		if present != nil {
			spans = present.renumber(spans)
		}
		picks[i] = pickNull
		switch {
		case isNull(i) || len(spans) == 0:
		case c.call.Func == planner.FirstValue:
			picks[i] = int32(spans[0].Start)
		case c.call.Func == planner.LastValue:
			picks[i] = int32(spans[len(spans)-1].End - 1)
		default:
			n := int64(counts[i])
			if n <= 0 {
				return sqlstate.New(sqlstate.InvalidNthArgument, "argument of nth_value must be greater than zero")
			}
			picks[i] = nthOf(spans, n)
		}
		if present != nil && picks[i] != pickNull {
			picks[i] = present.rows[picks[i]]
		}
	}
	return c.pick(p, picks, result)
}

// nthOf is the n-th row of spans, counted from 1.
func nthOf(spans []aggregate.Span, n int64) int32 {
	for _, s := range spans {
		if n <= int64(s.End-s.Start) {
			return int32(int64(s.Start) + n - 1)
		}
		n -= int64(s.End - s.Start)
	}
	return pickNull
}

// pick appends the first argument's values at the given rows to result; the
// default is the third argument's in the row itself.
func (c *windowCall) pick(p *partition, picks []int32, result *rowstore.Column) error {
	values := p.w.store.Cols[c.call.Args[0]]
	if !slices.Contains(picks, pickDefault) {
		return c.copyRows(values, picks, result)
	}
	// A batch of values and then its defaults are copied to both, from where they are merged.
	both, err := rowstore.NewColumn(c.out, c.acct)
	if err != nil {
		return err
	}
	defer both.Free()
	var defaults, order []int32
	for lo, step := 0, threshold.BatchRows.Int(); lo < len(picks); lo += step {
		part := picks[lo:min(lo+step, len(picks))]
		defaults, order = defaults[:0], vec.Resize(order, len(part))
		for i, row := range part {
			order[i] = int32(i)
			if row == pickDefault {
				order[i], defaults = int32(len(part)+len(defaults)), append(defaults, int32(lo+i))
			}
		}
		if err := c.copyRows(values, part, both); err != nil {
			return err
		}
		if err := c.copyRows(p.w.store.Cols[c.call.Args[2]], defaults, both); err != nil {
			return err
		}
		if err := c.copyRows(both, order, result); err != nil {
			return err
		}
		both.Free()
	}
	return nil
}

// copyRows appends stored values to result, one batch at a time. A negative row gives NULL.
func (c *windowCall) copyRows(from *rowstore.Column, rows []int32, result *rowstore.Column) error {
	for len(rows) > 0 {
		if err := mem.Interrupted(c.acct); err != nil {
			return err
		}
		c.sources = vec.Resize(c.sources, min(len(rows), columnar.BatchRows))
		for i := range c.sources {
			c.sources[i] = max(rows[i], 0)
		}
		batch := rowstore.BatchRows([]*rowstore.Column{from}, c.sources)
		from.Gather(batch, &c.picked)
		setNulls(&c.picked, rows[:len(batch)])
		rows = rows[len(batch):]
		if err := result.Append(&c.picked, nil, len(batch)); err != nil {
			return err
		}
	}
	return nil
}

// setNulls makes each value of v NULL whose entry in rows is negative.
func setNulls(v *columnar.Vector, rows []int32) {
	if !slices.ContainsFunc(rows, func(row int32) bool { return row < 0 }) {
		return
	}
	if v.Valid == nil {
		v.Valid = slices.Repeat([]byte{0xff}, columnar.BitmapBytes(len(rows)))
	}
	valid := v.Valid
	for at := 0; at < len(rows); at += 8 {
		var negative byte
		for i, row := range rows[at:min(at+8, len(rows))] {
			negative |= byte(uint32(row)>>31) << (i & 7)
		}
		valid[at>>3] &^= negative
	}
}
