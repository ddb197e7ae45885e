package catalog

import "slices"

// Deferral says when a foreign key or a UNIQUE constraint is checked. Any value but NotDeferrable needs the gate
// compat.DeferrableConstraints.
type Deferral string

const (
	// NotDeferrable constraints are checked at the end of each statement.
	NotDeferrable Deferral = ""
	// InitiallyImmediate constraints are checked likewise, unless SET CONSTRAINTS defers them.
	InitiallyImmediate Deferral = "IMMEDIATE"
	// InitiallyDeferred constraints are checked at the commit, unless SET CONSTRAINTS makes them immediate.
	InitiallyDeferred Deferral = "DEFERRED"
)

// Deferrable reports whether a transaction may violate the constraint until it commits.
func (d Deferral) Deferrable() bool { return d != NotDeferrable }

// HasDeferrable reports whether the table has a deferrable constraint.
func (t *Table) HasDeferrable() bool {
	return slices.ContainsFunc(t.Indexes, func(x Index) bool { return x.Deferral.Deferrable() }) ||
		slices.ContainsFunc(t.ForeignKeys, func(k ForeignKey) bool { return k.Deferral.Deferrable() })
}

// DeferralOf returns the Deferral of a constraint of any kind, and whether the table has a constraint of that name.
func (t *Table) DeferralOf(name string) (_ Deferral, exists bool) {
	if at := t.ForeignKeyNamed(name); at >= 0 {
		return t.ForeignKeys[at].Deferral, true
	}
	if at := t.IndexNamed(name); at >= 0 {
		return t.Indexes[at].Deferral, t.Indexes[at].Constraint
	}
	return NotDeferrable, len(t.PrimaryKey) > 0 && t.PrimaryKeyName() == name || slices.ContainsFunc(t.Checks, func(k Check) bool { return k.Name == name })
}
