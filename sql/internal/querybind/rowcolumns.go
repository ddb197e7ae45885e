package querybind

import "slices"

// noteRowColumn records that the name at a location means a column of a scope, if that scope is the table of a new policy.
func noteRowColumn(b *Resolver, s *Scope, location int32) {
	v := b.view
	if v == nil || !v.Defining || len(v.Sources) == 0 {
		return
	}
	isFirst := func(r *Relation) bool {
		return r.table != nil && b.Statement().Offset(r.Location) == v.Sources[0].Offset
	}
	if slices.ContainsFunc(s.Relations, isFirst) {
		v.RowColumns = append(v.RowColumns, b.Statement().Offset(location))
	}
}
