package catalog

import (
	"slices"
	"strings"

	"skein/internal/privilege"
)

// RowSecurity is the row-level security of a table. It needs the gate compat.RowSecurity. A stored
// RowSecurity is immutable, and nil is disabled and has no policies.
type RowSecurity struct {
	// Enabled says that the policies apply. A role that is subject to them sees only the rows that a policy allows.
	Enabled bool `json:"enabled,omitempty"`
	// Forced says that they also apply to the table's owner.
	Forced bool `json:"forced,omitempty"`
	// Policies are ordered by name.
	Policies []Policy `json:"policies,omitempty"`
}

// Policy is what CREATE POLICY defines.
type Policy struct {
	Name string `json:"name"`
	// Restrictive says that a row must pass this policy. A row must also pass at least one permissive policy.
	Restrictive bool `json:"restrictive,omitempty"`
	// Command is one of Select, Insert, Update and Delete, or 0 for all four.
	Command privilege.Set `json:"command,omitempty"`
	// Roles lists the roles to whose members the policy applies. It may include privilege.Public.
	Roles []string `json:"roles"`
	// Using filters the stored rows, and Check tests the new rows. Each may be nil. A condition is stored like the view
	// "SELECT FROM table WHERE condition", so its first source is the table itself.
	Using *View `json:"using,omitempty"`
	Check *View `json:"check,omitempty"`
	// Comment is the text of COMMENT ON POLICY.
	Comment string `json:"comment,omitempty"`
}

// Conditions returns those of Using and Check that the policy has.
func (p Policy) Conditions() []*View {
	return slices.DeleteFunc([]*View{p.Using, p.Check}, func(v *View) bool { return v == nil })
}

// MapConditions returns the policy in which f has replaced each condition.
func (p Policy) MapConditions(f func(*View) *View) Policy {
	for _, condition := range []**View{&p.Using, &p.Check} {
		if *condition != nil {
			*condition = f(*condition)
		}
	}
	return p
}

// OrEmpty returns a copy that shares the policies.
func (s *RowSecurity) OrEmpty() RowSecurity {
	if s == nil {
		return RowSecurity{}
	}
	return *s
}

// Policy returns the policy of a name.
func (s *RowSecurity) Policy(name string) (Policy, bool) {
	for _, p := range s.OrEmpty().Policies {
		if p.Name == name {
			return p, true
		}
	}
	return Policy{}, false
}

// With returns a copy that has a policy, in place of any other of that name.
func (s *RowSecurity) With(p Policy) *RowSecurity {
	out := s.Without(p.Name).OrEmpty()
	out.Policies = append(out.Policies, p)
	slices.SortFunc(out.Policies, func(a, b Policy) int { return strings.Compare(a.Name, b.Name) })
	return &out
}

// Without returns a copy that lacks a policy.
func (s *RowSecurity) Without(name string) *RowSecurity {
	out := s.OrEmpty()
	out.Policies = slices.DeleteFunc(slices.Clone(out.Policies), func(p Policy) bool { return p.Name == name })
	return out.OrNil()
}

// OrNil returns the stored form, which is nil if nothing is set.
func (s RowSecurity) OrNil() *RowSecurity {
	if len(s.Policies) == 0 {
		s.Policies = nil
		if !s.Enabled && !s.Forced {
			return nil
		}
	}
	return &s
}

// Restricts reports whether the table's policies apply to an actor.
func (t *Table) Restricts(a privilege.Actor) bool {
	s := t.RowSecurity
	return s != nil && s.Enabled && !a.Superuser && !a.BypassRLS && (s.Forced || !a.Is(t.ACL.OwnerName()))
}
