package system

import (
	"cmp"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/sql/bind"
)

// policyCommands has the values of polcmd.
var policyCommands = map[privilege.Set]string{0: "*", privilege.Select: "r", privilege.Insert: "a", privilege.Update: "w", privilege.Delete: "d"}

func policyOID(s *State, t *catalog.Table, at int) int64 {
	return s.partOID(ofPolicy, policyOIDs, t, at, t.RowSecurity.Policies[at].Name)
}

// conditionOf is the text of a policy's condition, or nil.
func conditionOf(s *State, t *catalog.Table, condition *catalog.View) any {
	if condition == nil {
		return nil
	}
	p := pathPrinter(s)
	if p.Reader == nil && !s.PostgreSQL {
		p.Reader = new(bind.Session)
	}
	return p.PostgreSQL().PolicyCondition(t, condition)
}

func fillPolicy(s *State, r *rows) {
	for _, t := range selected(s).tables {
		for i, p := range t.RowSecurity.OrEmpty().Policies {
			roles := make([]int64, len(p.Roles))
			for k, role := range p.Roles {
				if role != privilege.Public {
					roles[k] = roleOID(role)
				}
			}
			r.row().set("oid", policyOID(s, t, i)).set("polname", p.Name).set("polrelid", s.RelationOID(t)).set("polcmd", policyCommands[p.Command]).
				set("polpermissive", !p.Restrictive).set("polroles", integerArray(roles)).set("polqual", conditionOf(s, t, p.Using)).
				set("polwithcheck", conditionOf(s, t, p.Check))
		}
	}
}

func fillPolicies(s *State, r *rows) {
	for _, t := range selected(s).tables {
		for _, p := range t.RowSecurity.OrEmpty().Policies {
			kind, roles := "PERMISSIVE", make([]string, len(p.Roles))
			if p.Restrictive {
				kind = "RESTRICTIVE"
			}
			for k, role := range p.Roles {
				roles[k] = privilege.Shown(role)
			}
			r.row().set("schemaname", t.Schema).set("tablename", t.Name).set("policyname", p.Name).set("permissive", kind).set("roles", roles).
				set("cmd", cmp.Or(p.Command.String(), "ALL")).set("qual", conditionOf(s, t, p.Using)).set("with_check", conditionOf(s, t, p.Check))
		}
	}
}

// ofPolicies adds the dependencies of a table's policies.
func (d dependencies) ofPolicies(t *catalog.Table) {
	for i, p := range t.RowSecurity.OrEmpty().Policies {
		policy := catalogEntry{"pg_policy", policyOID(d.State, t, i), 0}
		d.add(policy, autoDependency, d.relation(t))
		for _, condition := range p.Conditions() {
			d.ofQuery(policy, condition)
		}
	}
}

// restrictedTables pairs the current role with the OID of each table whose policies restrict it.
func restrictedTables(s *State) (pairs [][2]any) {
	access := s.Meta.AccessOf(s.Role)
	for _, t := range selected(s).tables {
		if access.HidesRows(t) {
			pairs = append(pairs, [2]any{s.Role, s.RelationOID(t)})
		}
	}
	return pairs
}
