package window

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/aggregate"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/planner"
	"skein/sqlstate"
)

// run appends the function's values for a partition to result.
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
	vals, err := mem.Grow[int64](c.acct, nil, p.rows())
	if err != nil {
		return err
	}
	defer mem.Free(c.acct, vals)
	vals = vals[:p.rows()]
	dense := int64(0)
	for i := range vals {
		row := p.lo + i
		first := i == 0 || p.w.bounds[row] != sameGroup
		if first {
			dense++
		}
		switch {
		case c.call.Func == planner.DenseRank:
			vals[i] = dense
		case c.call.Func == planner.RowNumber || first:
			vals[i] = int64(i) + 1
		default:
			vals[i] = vals[i-1]
		}
	}
	return put(result, vals)
}

func (c *windowCall) fractions(p *partition, result *rowstore.Column) error {
	vals, err := mem.Grow[float64](c.acct, nil, p.rows())
	if err != nil {
		return err
	}
	defer mem.Free(c.acct, vals)
	vals = vals[:p.rows()]
	n := float64(len(vals))
	for i := range vals {
		s, e, err := p.peersOf(p.lo + i)
		if err != nil {
			return err
		}
		switch {
		case c.call.Func == planner.CumeDist:
			vals[i] = float64(e-p.lo) / n
		case len(vals) > 1:
			vals[i] = float64(s-p.lo) / (n - 1)
		default:
			vals[i] = 0
		}
	}
	return put(result, vals)
}

// integers reads an integer argument of the partition's rows. The caller frees
// vals with the call's account.
func (c *windowCall) integers(p *partition, arg int) (vals []uint64, isNull func(i int) bool, err error) {
	v := p.w.column(c.call.Args[arg])
	if vals, err = mem.Grow[uint64](c.acct, nil, p.rows()); err != nil {
		return nil, nil, err
	}
	vals = vals[:p.rows()]
	hashing.LoadWords(vals, v, p.w.iota[p.lo:p.hi])
	return vals, func(i int) bool { return v.IsNull(p.lo + i) }, nil
}

// picks makes room for the source of every row's value.
func (c *windowCall) picks(p *partition) ([]int32, error) {
	picks, err := mem.Grow[int32](c.acct, nil, p.rows())
	if err != nil {
		return nil, err
	}
	return picks[:p.rows()], nil
}

// ntile takes the number of buckets from the partition's first row.
func (c *windowCall) ntile(p *partition, result *rowstore.Column) error {
	args, isNull, err := c.integers(p, 0)
	if err != nil {
		return err
	}
	defer mem.Free(c.acct, args)
	if isNull(0) {
		return result.Append(columnar.NewNull(c.out, p.rows()), nil, p.rows())
	}
	buckets := int64(args[0])
	if buckets <= 0 {
		return sqlstate.New(sqlstate.InvalidNtileArgument, "argument of ntile must be greater than zero")
	}
	n := int64(p.rows())
	vals, err := mem.Grow[int64](c.acct, nil, p.rows())
	if err != nil {
		return err
	}
	defer mem.Free(c.acct, vals)
	vals = vals[:n]
	size, larger := n/buckets, n%buckets // the first buckets have one row more
	for i := range vals {
		at := int64(i)
		if at < larger*(size+1) {
			vals[i] = at/(size+1) + 1
		} else {
			vals[i] = larger + (at-larger*(size+1))/max(size, 1) + 1
		}
	}
	if c.out.ID() != arrow.INT32 {
		return put(result, vals)
	}
	narrow, err := c.picks(p)
	if err != nil {
		return err
	}
	defer mem.Free(c.acct, narrow)
	for i, x := range vals {
		narrow[i] = int32(x)
	}
	return put(result, narrow)
}

// Sources of a picked value other than a row.
const (
	pickNull    = -1
	pickDefault = -2
)

func (c *windowCall) shifted(p *partition, result *rowstore.Column) error {
	offsets, isNull, err := c.integers(p, 1)
	if err != nil {
		return err
	}
	defer mem.Free(c.acct, offsets)
	picks, err := c.picks(p)
	if err != nil {
		return err
	}
	defer mem.Free(c.acct, picks)
	for i := range picks {
		offset := int64(offsets[i])
		if c.call.Func == planner.Lag {
			offset = -offset
		}
		at := int64(i) + offset
		switch {
		case isNull(i):
			picks[i] = pickNull
		case offset > int64(p.rows()) || offset < -int64(p.rows()) || at < 0 || at >= int64(p.rows()):
			picks[i] = pickDefault
		default:
			picks[i] = int32(p.lo) + int32(at)
		}
	}
	return c.pick(p, picks, result)
}

func (c *windowCall) nth(ctx context.Context, p *partition, result *rowstore.Column) error {
	var counts []uint64
	isNull := func(int) bool { return false }
	if c.call.Func == planner.NthValue {
		var err error
		if counts, isNull, err = c.integers(p, 1); err != nil {
			return err
		}
		defer mem.Free(c.acct, counts)
	}
	picks, err := c.picks(p)
	if err != nil {
		return err
	}
	defer mem.Free(c.acct, picks)
	var spans []aggregate.Span
	for i := range picks {
		if i%columnar.BatchRows == 0 {
			if err := execerr.Canceled(ctx); err != nil {
				return err
			}
		}
		if spans, err = c.frame.spans(p, p.lo+i, spans); err != nil {
			return err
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
	for lo := 0; lo < len(picks); {
		hi := lo
		for hi < len(picks) && picks[hi] >= 0 {
			hi++
		}
		if err := c.copyRows(values, picks[lo:hi], result); err != nil {
			return err
		}
		if hi == len(picks) {
			break
		}
		lo = hi + 1
		if picks[hi] == pickNull {
			if err := result.Append(columnar.NewNull(c.out, 1), nil, 1); err != nil {
				return err
			}
			continue
		}
		if err := c.copyRows(p.w.store.Cols[c.call.Args[2]], p.w.iota[p.lo+hi:][:1], result); err != nil {
			return err
		}
	}
	return nil
}

// copyRows appends stored values to result, one batch at a time.
func (c *windowCall) copyRows(from *rowstore.Column, rows []int32, result *rowstore.Column) error {
	for len(rows) > 0 {
		if err := mem.Interrupted(c.acct); err != nil {
			return err
		}
		batch := rowstore.BatchRows([]*rowstore.Column{from}, rows)
		rows = rows[len(batch):]
		from.Gather(batch, &c.picked)
		if err := result.Append(&c.picked, nil, len(batch)); err != nil {
			return err
		}
	}
	return nil
}
