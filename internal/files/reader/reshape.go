package reader

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/assign"
	"skein/internal/types/coltype"
)

// matchFields returns, for each child of a list or struct, its position in another type, or -1. Fields match by exact
// name first, and then regardless of case.
func matchFields(from, to arrow.DataType) []int {
	if from.ID() == arrow.LIST {
		return []int{0}
	}
	sources, targets := from.(*arrow.StructType).Fields(), to.(*arrow.StructType).Fields()
	found, taken := slices.Repeat([]int{-1}, len(sources)), make([]bool, len(targets))
	for _, same := range []func(a, b string) bool{func(a, b string) bool { return a == b }, strings.EqualFold} {
		for i, f := range sources {
			for at := 0; at < len(targets) && found[i] < 0; at++ {
				if !taken[at] && same(f.Name, targets[at].Name) {
					found[i], taken[at] = at, true
				}
			}
		}
	}
	return found
}

// reshaper gives stored values the structure of a column's type, so that only the leaves need a cast. Fields are
// matched by name, and fields that the file lacks are NULL.
type reshaper struct {
	result  arrow.DataType
	parts   []*reshaper // of result; nil for a missing field
	sources []int       // of parts
	// mismatch says that no cast exists. It is an error only if there is a value.
	mismatch error
}

func newReshaper(column string, from, to arrow.DataType, zone string) *reshaper {
	if arrow.TypeEqual(from, to) {
		return &reshaper{result: from}
	}
	if !coltype.IsNested(from) || from.ID() != to.ID() {
		if _, err := assign.NewCast(column, from, to, zone); err != nil {
			return &reshaper{result: to, mismatch: err}
		}
		return &reshaper{result: from}
	}
	r, pairs, stored := &reshaper{}, matchFields(from, to), coltype.Parts(from)
	r.result = coltype.MapParts(to, func(i int, dt arrow.DataType) arrow.DataType {
		at := slices.Index(pairs, i)
		r.parts, r.sources = append(r.parts, nil), append(r.sources, at)
		if at < 0 {
			return dt
		}
		r.parts[i] = newReshaper(column, stored[at], dt, zone)
		return r.parts[i].result
	})
	return r
}

func (r *reshaper) column(v *columnar.Vector) (*columnar.Vector, error) {
	if r.parts == nil && r.mismatch == nil {
		return v, nil
	}
	return r.apply(v, upTo(v.Len), catalog.PhysicalType(r.result))
}

// apply returns a vector of type dt. rows are those whose parents are not NULL.
func (r *reshaper) apply(v *columnar.Vector, rows []int, dt arrow.DataType) (*columnar.Vector, error) {
	if r.parts == nil && r.mismatch == nil {
		return v, nil
	}
	v, err := v.Flatten()
	if err != nil {
		return nil, err
	}
	if rows = presentRows(v, rows); r.mismatch != nil {
		if len(rows) > 0 {
			return nil, r.mismatch
		}
		return columnar.NewNull(dt, v.Len).Flatten()
	}
	out := *v
	out.Type, out.Children, rows = dt, make([]*columnar.Vector, len(r.parts)), childRows(v, rows)
	for i, part := range coltype.Parts(dt) {
		if r.parts[i] == nil {
			out.Children[i], err = columnar.NewNull(part, v.Len).Flatten()
		} else {
			out.Children[i], err = r.parts[i].apply(v.Children[r.sources[i]], rows, part)
		}
		if err != nil {
			return nil, err
		}
	}
	return &out, nil
}

func presentRows(v *columnar.Vector, rows []int) []int {
	if v.Valid == nil {
		return rows
	}
	return slices.DeleteFunc(slices.Clone(rows), v.IsNull)
}

// childRows returns the rows of a flat vector's children that belong to some of its own.
func childRows(v *columnar.Vector, rows []int) (inner []int) {
	if v.Type.ID() != arrow.LIST {
		return rows
	}
	for _, row := range rows {
		for i, end := v.Elements(row); i < end; i++ {
			inner = append(inner, i)
		}
	}
	return inner
}
