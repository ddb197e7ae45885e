package logical

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"
)

// SelectFields returns the fields at the given ordinals.
func SelectFields(fields []arrow.Field, columns []int) []arrow.Field {
	out := make([]arrow.Field, len(columns))
	for i, c := range columns {
		out[i] = fields[c]
	}
	return out
}

// AddLimit returns limit + offset without overflow. It returns -1 if there is no limit.
func AddLimit(limit, offset int64) int64 {
	switch {
	case limit < 0:
		return -1
	case limit > math.MaxInt64-offset:
		return math.MaxInt64
	}
	return limit + offset
}

// NewProject projects input. It merges adjacent projections and omits an identity
// projection.
func NewProject(input Node, exprs []Expr, names []string) Node {
	if below, ok := input.(*Project); ok && foldable(exprs, below.Exprs) {
		if folded, ok := foldProject(exprs, below.Exprs); ok {
			return NewProject(below.Input, folded, names)
		}
	}
	if OutputWidth(input) != len(exprs) {
		return &Project{Input: input, Exprs: exprs, Names: names}
	}
	fields := OutputFields(input)
	for i, e := range exprs {
		c, ok := e.(*Column)
		if !ok || c.Index != i || names[i] != fields[i].Name || c.Null != fields[i].Nullable {
			return &Project{Input: input, Exprs: exprs, Names: names}
		}
	}
	return input
}

// foldProject substitutes the lower expressions into the upper ones. It fails if a nullable expression would become NOT
// NULL.
func foldProject(upper, lower []Expr) ([]Expr, bool) {
	folded := make([]Expr, len(upper))
	for i, e := range upper {
		folded[i] = NullableAs(Substitute(e, lower), e)
		if folded[i].Nullable() != e.Nullable() {
			return nil, false
		}
	}
	return folded, true
}

// NullableAs returns e as the replacement of before. A column becomes nullable if before
// was.
func NullableAs(e, before Expr) Expr {
	if c, ok := e.(*Column); ok && before.Nullable() && !c.Null {
		return &Column{Index: c.Index, Name: c.Name, DataType: c.DataType, Null: true}
	}
	return e
}

// foldable reports whether substituting the lower expressions repeats no work
// and builds no deep expression.
func foldable(upper, lower []Expr) bool {
	uses := make([]int, len(lower))
	for _, e := range upper {
		Walk(e, func(x Expr) {
			if c, ok := x.(*Column); ok {
				uses[c.Index]++
			}
		})
	}
	for i, e := range lower {
		switch e.(type) {
		case *Column, *Literal, *Param:
			continue
		}
		if uses[i] > 1 || IsVolatile(e) {
			return false
		}
	}
	for _, e := range upper {
		if _, ok := Inlining(e, lower); !ok {
			return false
		}
	}
	return true
}

// SelectColumns projects n to the columns at the given ordinals.
func SelectColumns(n Node, columns []int) Node {
	fields := OutputFields(n)
	exprs, names := make([]Expr, len(columns)), make([]string, len(columns))
	for i, c := range columns {
		exprs[i], names[i] = ColumnAt(fields, c), fields[c].Name
	}
	return NewProject(n, exprs, names)
}

// RemapColumns returns columns with each ordinal i replaced by mapping[i].
func RemapColumns(columns, mapping []int) []int {
	if columns == nil {
		return nil
	}
	out := make([]int, len(columns))
	for i, c := range columns {
		out[i] = mapping[c]
	}
	return out
}

// RemapKeys returns sort keys with each ordinal i replaced by mapping[i].
func RemapKeys(keys []SortKey, mapping []int) []SortKey {
	if keys == nil {
		return nil
	}
	out := make([]SortKey, len(keys))
	for i, k := range keys {
		out[i] = SortKey{Column: mapping[k.Column], Descending: k.Descending, NullsFirst: k.NullsFirst}
	}
	return out
}
