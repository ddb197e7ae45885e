package system

import "skein/catalog"

// setDeferral sets the columns of pg_constraint that say when a constraint is checked.
func (r *rows) setDeferral(d catalog.Deferral) *rows {
	return r.set("condeferrable", d.Deferrable()).set("condeferred", d == catalog.InitiallyDeferred)
}

// setStandardDeferral is setDeferral for information_schema.
func (r *rows) setStandardDeferral(d catalog.Deferral) {
	if d.Deferrable() {
		r.set("is_deferrable", "YES")
	}
	if d == catalog.InitiallyDeferred {
		r.set("initially_deferred", "YES")
	}
}
