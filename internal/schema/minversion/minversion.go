// Package minversion returns the lowest compatibility version that some definitions need.
//
// Backups, archives and restores ask it, so they need to know no feature. The binder records the version of stored SQL in
// its text. A table option states its gate in package tableoption, and another property without text has a line in
// properties. Versions before semantics.FirstRecording count as 0.
package minversion

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/schema/tableoption"
	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
)

// properties has the gated properties of a relation. A line stays after its release, because later backups need it too.
var properties = []struct {
	gate compat.Gate
	has  func(*catalog.Table) bool
}{
	{compat.NestedFileTypes, withShape(arrowtype.Shape.IsRetyped)},
	{compat.Variants, withShape(func(s arrowtype.Shape) bool { return s.Variant || s.Numbers })},
	{compat.WidenedColumns, func(t *catalog.Table) bool {
		return slices.ContainsFunc(t.Columns, func(c catalog.Column) bool { return c.WasShortDecimal })
	}},
}

// withShape returns the test for a relation in which some part of a column has a shape. Release 0.6 would ignore that shape,
// and give the column's subscripts and casts another meaning.
func withShape(is func(arrowtype.Shape) bool) func(*catalog.Table) bool {
	return func(t *catalog.Table) bool {
		return slices.ContainsFunc(t.Columns, func(c catalog.Column) bool { return arrowtype.ShapeOf(c.ArrowType).Has(is) })
	}
}

// Of returns the version of some relations, functions and types. It skips nil elements.
func Of(relations []*catalog.Table, objects []*catalog.Object) (version int) {
	for _, t := range relations {
		if t != nil {
			version = max(version, ofRelation(t))
		}
	}
	for _, o := range objects {
		version = max(version, ofObject(o))
	}
	return version
}

// OfPolicy returns the version of a policy, which may be nil.
func OfPolicy(p *catalog.Policy) (version int) {
	if p == nil {
		return 0
	}
	for _, condition := range p.Conditions() {
		version = max(version, semantics.NeededVersion(condition.Query))
	}
	return version
}

func ofRelation(t *catalog.Table) int {
	version := ofColumns(t.Columns)
	for _, option := range tableoption.All {
		if gate := option.GateIn(t); gate >= semantics.FirstRecording {
			version = max(version, int(gate))
		}
	}
	for _, property := range properties {
		if property.has(t) {
			version = max(version, int(property.gate))
		}
	}
	if t.View != nil {
		version = max(version, ofTexts(t.View.Query))
	}
	for _, check := range t.Checks {
		version = max(version, ofTexts(check.Expr))
	}
	for _, x := range t.Indexes {
		version = max(version, ofTexts(x.Parts...), ofTexts(x.Where))
	}
	for _, caller := range t.Callers() {
		version = max(version, Of(nil, caller.All()))
	}
	for _, p := range t.RowSecurity.OrEmpty().Policies {
		version = max(version, OfPolicy(&p))
	}
	return version
}

func ofObject(o *catalog.Object) int {
	switch {
	case o == nil:
		return 0
	case o.IsRoutine():
		return max(int(compat.Routines), ofColumns(slices.Concat(o.Function.Params, o.Function.Results)))
	case o.Function != nil:
		return max(ofTexts(o.Function.Body.Query), ofColumns(slices.Concat(o.Function.Params, o.Function.Results)))
	case o.Domain != nil:
		return ofRelation(o.DomainTable())
	}
	return 0
}

func ofColumns(columns []catalog.Column) (version int) {
	for i := range columns {
		c := &columns[i]
		version = max(version, ofType(c.Type), ofTexts(c.Default, c.Missing, c.Generated), ofObject(c.Domain))
	}
	return version
}

// ofType returns the version of the type of a column, a parameter or a result.
func ofType(dt arrow.DataType) int {
	if coltype.HasTimeTZ(dt) {
		return int(compat.TimesWithZone)
	}
	return 0
}

func ofTexts(stored ...string) (version int) {
	for _, text := range stored {
		version = max(version, semantics.NeededVersion(text))
	}
	return version
}
