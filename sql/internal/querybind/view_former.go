package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/schema/formerfiles"
	"skein/internal/types/coltype"
	"skein/sql/internal/sqltype"
)

// viewQueryByRelease binds the query of scope.View by the release that made it.
//
// A view of release 0.5 gets no record of that if it has changed in any way since the upgrade to 0.6, or while the upgrade
// to 0.7 is not finalized. The stored types of its columns can still show that its files had other types.
func viewQueryByRelease(b *Binder, scope *ViewScope) (*Output, error) {
	v, scans := scope.View, b.Files.Scans
	out, err := b.ViewQuery(v.View.Query, scope)
	if err != nil || b.Files.Scans == scans || !hasFormerTypes(v, out) || !formerfiles.Affects(v.View.Query) {
		return out, err
	}
	scope.View, scope.release05 = v, true // ViewQuery may have changed the first field.
	if former, err := b.ViewQuery(v.View.Query, scope); err == nil {
		return former, nil
	}
	scope.release05 = false // The query needs the newer types, so its files have changed.
	return out, nil
}

// hasFormerTypes reports whether a view has stored a column without the time, or as a float instead of the truncated quotient,
// that its query gives.
func hasFormerTypes(v *catalog.Table, out *Output) bool {
	for i, c := range v.Columns[:min(len(v.Columns), len(out.Fields))] {
		bound := out.Fields[i].Type
		gainedTime := hasTime(bound) && !hasTime(c.Type)
		lostFraction := sqltype.IsFloat(c.Type) && !c.Declared.Integer && out.IsInteger(i)
		if gainedTime || lostFraction && formerfiles.HasQuotient(v.View.Query) {
			return true
		}
	}
	return false
}

func hasTime(dt arrow.DataType) bool {
	if nested, ok := dt.(arrow.NestedType); ok && coltype.IsNested(dt) {
		return slices.ContainsFunc(nested.Fields(), func(f arrow.Field) bool { return hasTime(f.Type) })
	}
	return dt.ID() == arrow.TIME64
}
