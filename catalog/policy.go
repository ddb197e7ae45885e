package catalog

import "skein/internal/privilege"

// RowSecurity is the row-level security of a table. It needs the gate compat.RowSecurity. A stored
// RowSecurity is immutable, and nil is disabled and has no policies.
type RowSecurity struct {
	// Enabled says that the policies apply. A role for which none allows a row then sees no row.
	Enabled bool `json:"enabled,omitempty"`
	// Forced says that they also apply to the table's owner.
	Forced bool `json:"forced,omitempty"`
	// Policies are ordered by name.
	Policies []Policy `json:"policies,omitempty"`
}

// Policy is what CREATE POLICY defines.
type Policy struct {
	Name string `json:"name"`
	// Restrictive policies must all pass. Of the others, one must.
	Restrictive bool `json:"restrictive,omitempty"`
	// Command is one of Select, Insert, Update and Delete, or 0 for all four.
	Command privilege.Set `json:"command,omitempty"`
	// Roles are those to whose members the policy applies. They may include privilege.Public.
	Roles []string `json:"roles"`
	// Using chooses among the stored rows, and Check among the new ones. Each may be nil. A condition is
	// stored like the view "SELECT FROM table WHERE condition", so its first source is the table itself.
	Using *View `json:"using,omitempty"`
	Check *View `json:"check,omitempty"`
	// Comment is the text of COMMENT ON POLICY.
	Comment string `json:"comment,omitempty"`
}

// Restricts reports whether the table's policies apply to an actor.
func (t *Table) Restricts(a privilege.Actor) bool {
	s := t.RowSecurity
	return s != nil && s.Enabled && !a.Superuser && !a.BypassRLS && (s.Forced || !a.Is(t.ACL.OwnerName()))
}
