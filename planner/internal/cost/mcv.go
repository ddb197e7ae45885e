package cost

import (
	"cmp"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner/internal/logical"
)

// frequentShare is a value, in the literal form of its column's type, and the share
// of all rows that have it.
type frequentShare struct {
	value any
	share float64
}

// minFrequentShare is the smallest share of rows that makes a value frequent.
const minFrequentShare = 0.01

// sharesOf turns the counts of statistics into shares of the rows.
func sharesOf(values []logical.FrequentValue, rows uint64) []frequentShare {
	if len(values) == 0 || rows == 0 {
		return nil
	}
	shares := make([]frequentShare, len(values))
	for i, v := range values {
		shares[i] = frequentShare{v.Value, clampShare(float64(v.Rows) / float64(rows))}
	}
	return shares
}

// unionFrequent returns the frequent values of a column of a union. rows is the union's row count.
func unionFrequent(branches []Estimate, column int, rows uint64) []frequentShare {
	var all []frequentShare
	for _, b := range branches {
		for _, f := range b.Columns[column].frequent {
			share := f.share * float64(b.Rows) / float64(max(rows, 1))
			i := slices.IndexFunc(all, func(known frequentShare) bool { return logical.EqualValue(known.value, f.value) })
			if i >= 0 {
				all[i].share += share
			} else if share >= minFrequentShare {
				all = append(all, frequentShare{f.value, share})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b frequentShare) int { return cmp.Compare(b.share, a.share) })
	return all
}

// shareOf returns the share of rows that have a value, or false if the column's frequent values are unknown. Other
// values divide the remaining rows evenly.
func (c *Column) shareOf(value any) (float64, bool) {
	if len(c.frequent) == 0 {
		return 0, false
	}
	rest := 1 - max(c.NullFraction, 0)
	for _, f := range c.frequent {
		if logical.EqualValue(f.value, value) {
			return f.share, true
		}
		rest -= f.share
	}
	others := max(float64(c.Distinct)-float64(len(c.frequent)), 1)
	return clampShare(min(rest/others, c.frequent[len(c.frequent)-1].share)), true
}

// below returns the share of rows below at, or also equal to it with orEqual, given that share among the values that
// are not frequent.
func (c *Column) below(at float64, orEqual bool, dt arrow.DataType, others float64) float64 {
	share, rest := 0.0, 1.0
	for _, f := range c.frequent {
		if n, ok := number(f.value, dt); ok && (n < at || orEqual && n == at) {
			share += f.share
		}
		rest -= f.share
	}
	return clampShare(share + max(rest, 0)*others)
}

// columnsWhere describes the columns of the rows for which all conditions are true.
func columnsWhere(columns []Column, conds []logical.Expr) []Column {
	out := slices.Clone(columns)
	for i := range columns {
		if len(columns[i].frequent) > 0 {
			out[i].frequent = frequentWhere(columns, i, conds)
		}
		if about := condsOn(i, conds); len(about) > 0 && columns[i].Distinct > 0 {
			out[i].atMost = scaled(columns[i].values(), andSelectivity(about, columns))
		}
		if logical.RejectsNulls(conds, i, i+1) {
			out[i].NullFraction = 0
		}
	}
	for _, cond := range conds {
		if c, ok := cond.(*logical.Call); ok && c.Func == "=" && len(c.Args) == 2 {
			if column, constant := columnAndLiteral(c.Args[0], c.Args[1]); column != nil && constant.Value != nil {
				out[column.Index].frequent = []frequentShare{{constant.Value, 1}}
			}
		}
	}
	return out
}

// frequentWhere returns the frequent values of a column after a filter. Each share is scaled by the filter's
// selectivity for that value, relative to its selectivity for all rows.
func frequentWhere(columns []Column, column int, conds []logical.Expr) []frequentShare {
	about := condsOn(column, conds)
	if len(about) == 0 {
		return columns[column].frequent
	}
	all := andSelectivity(about, columns)
	if all == 0 {
		return nil
	}
	alone := slices.Clone(columns)
	alone[column].NullFraction = 0
	var left []frequentShare
	total := 0.0
	for _, f := range columns[column].frequent {
		alone[column].frequent = []frequentShare{{f.value, 1}}
		if share := f.share * andSelectivity(about, alone) / all; share >= minFrequentShare {
			left = append(left, frequentShare{f.value, share})
			total += share
		}
	}
	slices.SortStableFunc(left, func(a, b frequentShare) int { return cmp.Compare(b.share, a.share) })
	for i := range left {
		left[i].share /= max(total, 1) // the conditions together may be estimated too low
	}
	return left
}

// condsOn returns the conditions that read only the given column.
func condsOn(column int, conds []logical.Expr) (about []logical.Expr) {
	for _, c := range conds {
		if readsOnly(c, column) {
			about = append(about, c)
		}
	}
	return about
}

// readsOnly reports whether e reads this column and no other. Conditions on several columns are not worth estimating
// for each frequent value.
func readsOnly(e logical.Expr, column int) bool {
	found, others := false, false
	logical.Walk(e, func(x logical.Expr) {
		if c, ok := x.(*logical.Column); ok {
			found, others = found || c.Index == column, others || c.Index != column
		}
	})
	return found && !others
}

// columnAndLiteral recognises a column and a constant that are compared as values of
// one type, in either order.
func columnAndLiteral(a, b logical.Expr) (*logical.Column, *logical.Literal) {
	if _, ok := a.(*logical.Literal); ok {
		a, b = b, a
	}
	c, isColumn := a.(*logical.Column)
	l, isLiteral := b.(*logical.Literal)
	if !isColumn || !isLiteral || !logical.SameKeyType(c.DataType, l.DataType) {
		return nil, nil
	}
	return c, l
}

// KeyFrequency is the estimated number of rows with one key value in each input of a
// join.
type KeyFrequency struct {
	Value       any     // the key, in literal form
	Left, Right float64 // rows in each input
}

// MostCommonKeys returns the most common values of a join key. It returns nil if neither
// input has any, or if one input has no statistics.
func MostCommonKeys(l, r Estimate, key logical.JoinKey) []KeyFrequency {
	left, right := &l.Columns[key.Left], &r.Columns[key.Right]
	var keys []KeyFrequency
	for _, f := range slices.Concat(left.frequent, right.frequent) {
		if slices.ContainsFunc(keys, func(k KeyFrequency) bool { return logical.EqualValue(k.Value, f.value) }) {
			continue
		}
		ofLeft, ok := left.shareOrMean(f.value)
		ofRight, also := right.shareOrMean(f.value)
		if !ok || !also {
			return nil
		}
		keys = append(keys, KeyFrequency{f.value, ofLeft * float64(l.Rows), ofRight * float64(r.Rows)})
	}
	return keys
}

// shareOrMean is shareOf, or the mean share of a value where none is frequent.
func (c *Column) shareOrMean(value any) (float64, bool) {
	if share, ok := c.shareOf(value); ok {
		return share, true
	}
	if c.Distinct == 0 {
		return 0, false
	}
	return 1 / float64(c.Distinct), true
}

// pairedByKey estimates the rows of a single-key join. It counts the pairs of each frequent key, and assumes that the
// other keys are uniform.
func pairedByKey(l, r Estimate, keys []KeyFrequency, distinct uint64) uint64 {
	left, right, pairs := float64(l.Rows), float64(r.Rows), 0.0
	for _, k := range keys {
		pairs += k.Left * k.Right
		left, right = left-k.Left, right-k.Right
	}
	others := max(float64(distinct)-float64(len(keys)), 1)
	return ToCount(math.Ceil(pairs + max(left, 0)*max(right, 0)/others))
}
