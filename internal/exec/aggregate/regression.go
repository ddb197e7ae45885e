package aggregate

import (
	"cmp"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
)

func init() {
	for name, f := range map[string]func(r fit) (result doubleDouble, defined bool){
		"regr_avgx":      func(r fit) (doubleDouble, bool) { return r.meanX, true },
		"regr_avgy":      func(r fit) (doubleDouble, bool) { return r.meanY, true },
		"regr_sxx":       func(r fit) (doubleDouble, bool) { return r.xx, true },
		"regr_syy":       func(r fit) (doubleDouble, bool) { return r.yy, true },
		"regr_sxy":       func(r fit) (doubleDouble, bool) { return r.xy, true },
		"covar_pop":      func(r fit) (doubleDouble, bool) { return r.xy.div(fromCount(r.n)), true },
		"covar_samp":     func(r fit) (doubleDouble, bool) { return r.xy.div(fromCount(r.n - 1)), r.n > 1 },
		"corr":           func(r fit) (doubleDouble, bool) { return r.correlation(), r.xx.hi != 0 && r.yy.hi != 0 },
		"regr_slope":     func(r fit) (doubleDouble, bool) { return r.xy.div(r.xx), r.xx.hi != 0 },
		"regr_intercept": fit.intercept,
		"regr_r2":        fit.determination,
	} {
		register(regression(name, catalog.Double, func(c *comoments, out *columnar.Vector) error {
			r, err := c.fit()
			if result, defined := f(r); defined && r.n > 0 {
				appendFixed(out, result.hi)
			} else {
				appendNull(out)
			}
			return err
		}))
	}
	count := regression("regr_count", catalog.BigInt, func(c *comoments, out *columnar.Vector) error {
		appendFixed(out, c.x.n)
		return nil
	})
	count.ZeroIfEmpty = true
	register(count)
}

// regression describes a statistic of the pairs (y, x) without a NULL.
func regression(name string, dt arrow.DataType, result func(*comoments, *columnar.Vector) error) Func {
	return Func{
		Name:        name,
		Params:      []Param{doubleParam, doubleParam},
		Result:      always(dt),
		State:       opaqueState,
		SharedState: "comoments",
		LargeState:  true,
		New: func(in Input) (Accumulator, error) {
			var small smallIntegers
			add := func(groups []comoments, b *columnar.Batch, ids []int32) {
				addComoments(groups, b.Cols[in.Columns[1]], b.Cols[in.Columns[0]], b, ids, &small)
			}
			return &fixedState[comoments]{in: in, returns: dt.ID(), add: add, merge: (*comoments).merge, result: result, prefetches: true}, nil
		},
	}
}

// comoments extends the moments of two variables by the sum of their products.
type comoments struct {
	x, y     moments
	products doubleDouble
}

func (c *comoments) add(x, y float64) {
	c.products = c.products.accumulate(product(c.x.addFloat(x), c.y.addFloat(y)))
}

func (c *comoments) merge(o *comoments) {
	if c.x.n == 0 {
		*c = *o
	} else if o.x.n > 0 {
		c.products = c.products.add(shifted(o.products, &o.x, &o.y, c.x.offset(&o.x), c.y.offset(&o.y)))
		c.x.merge(&o.x)
		c.y.merge(&o.y)
	}
}

// fit holds the means and the centered sums of squares and products.
type fit struct {
	n                        int64
	meanX, meanY, xx, yy, xy doubleDouble
}

func (c *comoments) fit() (fit, error) {
	if c.x.n == 0 {
		return fit{}, nil
	}
	xx, errX := centered(c.x.squares, &c.x, &c.x)
	yy, errY := centered(c.y.squares, &c.y, &c.y)
	xy, err := centered(c.products, &c.x, &c.y)
	return fit{c.x.n, c.x.mean(), c.y.mean(), xx, yy, xy}, cmp.Or(errX, errY, err)
}

func (r fit) correlation() doubleDouble { return r.xy.div(r.xx.sqrt()).div(r.yy.sqrt()) }

func (r fit) intercept() (doubleDouble, bool) {
	result := r.meanY.sub(r.xy.div(r.xx).mul(r.meanX))
	if math.Abs(result.hi) < 0x1p-90*math.Abs(r.meanY.hi) { // only rounding errors remain
		result = doubleDouble{}
	}
	return result, r.xx.hi != 0
}

func (r fit) determination() (doubleDouble, bool) {
	if r.yy.hi == 0 {
		return doubleDouble{hi: 1}, r.xx.hi != 0
	}
	c := r.correlation()
	return c.mul(c), r.xx.hi != 0
}
