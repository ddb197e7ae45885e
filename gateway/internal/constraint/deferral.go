package constraint

import (
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/exec/indexkey"
)

func actedName(ref catalog.Reference) string { return fmt.Sprintf("%d %s", ref.Child.ID, ref.Key.Name) }

// Act records that a deferrable foreign key runs a referential action for some removed keys.
func (r *References) Act(ref catalog.Reference, keys *Keys) {
	entry(&r.acted, actedName(ref)).Merge(keys)
}

func (r *References) actedOn(ref catalog.Reference) *Keys {
	if r.acted == nil {
		return nil
	}
	return r.acted[actedName(ref)]
}

// Defer divides one statement's check of a deferred foreign key. Either result may be nil.
//
// The keys of a referential action are checked now, so that the statement can run again if the action has missed a
// concurrent child. A child that keeps its parent needs no check: it was valid, or is pending already.
func (c ReferenceCheck) Defer() (now *ReferenceCheck, later *Keys) {
	switch later = c.Keys; {
	case !c.Removed && !c.Key.NotValid:
		later = c.Locked()
	case c.acted != nil && c.acted.Listed() && c.Keys.Listed():
		later = c.Keys.minus(c.acted)
	}
	if later.Listed() && later.rows == 0 {
		later = nil
	}
	if c.acted != nil {
		now = &ReferenceCheck{Reference: c.Reference, Keys: c.acted, Removed: true, partial: true}
	}
	return now, later
}

// Defer divides the values by whether all the unique indexes on their columns are deferred.
func (k UniqueKeys) Defer(table *catalog.Table, deferred func(catalog.Index) bool) (now, later UniqueKeys) {
	if len(k) == 0 || !table.HasDeferrable() {
		return k, nil
	}
	now, later = UniqueKeys{}, UniqueKeys{}
	for name, keys := range k {
		immediate := func(x catalog.Index) bool { return x.Unique && !deferred(x) && indexkey.Name(x) == name }
		if slices.ContainsFunc(table.Indexes, immediate) {
			now[name] = keys
		} else {
			later[name] = keys
		}
	}
	return now, later
}
