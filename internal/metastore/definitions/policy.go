package definitions

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/metastore/tablecheck"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// checkRowSecurityGate returns the refusal while the gate compat.RowSecurity is closed.
func checkRowSecurityGate(cluster compat.Cluster) *sqlstate.Error {
	if cluster.Open(compat.RowSecurity) {
		return nil
	}
	return metastore.RowSecurityNotFinalized()
}

// alterSecurity is alter for the actions of row-level security. It reports whether it changed anything.
func alterSecurity(s *Set, t *catalog.Table, a *metastore.AlterAction) (bool, *sqlstate.Error) {
	if err := checkRowSecurityGate(s.host.Compatibility()); err != nil {
		return false, err
	}
	switch onView := a.Kind == metastore.AlterBarrier || a.Kind == metastore.AlterInvoker; {
	case onView && t.Kind() != catalog.KindView:
		return false, sqlstate.New(sqlstate.WrongObjectType, "%s is a %s, not a view", t.QualifiedName(), t.Kind())
	case !onView && t.View != nil:
		return false, sqlstate.New(sqlstate.WrongObjectType, "%s is a %s, not a table", t.QualifiedName(), t.Kind())
	}
	security := t.RowSecurity.OrEmpty()
	switch a.Kind {
	case metastore.AlterBarrier:
		t.View = new(*t.View)
		t.View.Barrier = a.On
	case metastore.AlterInvoker:
		t.View = new(*t.View)
		t.View.Invoker = a.On
	case metastore.AlterRowSecurity:
		security.Enabled = a.On
		t.RowSecurity = security.OrNil()
	case metastore.AlterForceRowSecurity:
		security.Forced = a.On
		t.RowSecurity = security.OrNil()
	default:
		return alterPolicy(s, t, a)
	}
	return true, nil
}

func alterPolicy(s *Set, t *catalog.Table, a *metastore.AlterAction) (bool, *sqlstate.Error) {
	old, exists := t.RowSecurity.Policy(a.Name)
	p, others := old, t.RowSecurity.Without(a.Name)
	switch {
	case a.Kind != metastore.AlterCreatePolicy && !exists && a.Quiet:
		return false, nil
	case a.Kind != metastore.AlterCreatePolicy && !exists:
		return false, sqlstate.New(sqlstate.UndefinedObject, "policy %q for table %q does not exist", a.Name, t.Name).WithHint("pg_policies lists the policies.")
	case a.Kind == metastore.AlterDropPolicy:
		t.RowSecurity = others
		return true, nil
	case a.Kind == metastore.AlterRenamePolicy:
		p.Name = a.NewName
	case a.Policy == nil:
		return false, sqlstate.New(sqlstate.InvalidParameter, "the change of policy %q has no definition", a.Name)
	case a.Kind == metastore.AlterCreatePolicy:
		p = *a.Policy
	case a.Kind == metastore.AlterCommentPolicy:
		p.Comment = a.Policy.Comment
	default:
		p.Using, p.Check = cmp.Or(a.Policy.Using, p.Using), cmp.Or(a.Policy.Check, p.Check)
		if a.Policy.Roles != nil {
			p.Roles = a.Policy.Roles
		}
	}
	if _, taken := t.RowSecurity.Policy(p.Name); taken && (a.Kind == metastore.AlterCreatePolicy || a.Kind == metastore.AlterRenamePolicy) {
		return false, sqlstate.New(sqlstate.DuplicateObject, "policy %q for table %q already exists", p.Name, t.Name)
	}
	roles, err := s.roles.resolve(p.Roles, true)
	if err := cmp.Or(err, checkPolicy(s, t, p)); err != nil {
		return false, err
	}
	p.Roles = slices.Compact(slices.Sorted(slices.Values(roles)))
	if slices.Contains(p.Roles, privilege.Public) {
		p.Roles = []string{privilege.Public}
	}
	t.RowSecurity = others.With(p)
	return true, nil
}

// checkPolicy checks a policy that table t is about to get.
func checkPolicy(s *Set, t *catalog.Table, p catalog.Policy) *sqlstate.Error {
	switch {
	case p.Name == "" || len(p.Roles) == 0:
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "a policy needs a name and a role")
	case len(p.Comment) > maxCommentBytes:
		return commentTooLong(p.Comment)
	case p.Check != nil && (p.Command == privilege.Select || p.Command == privilege.Delete):
		return sqlstate.New(sqlstate.SyntaxError, "WITH CHECK cannot be applied to SELECT or DELETE")
	case p.Using != nil && p.Command == privilege.Insert:
		return sqlstate.New(sqlstate.SyntaxError, "only WITH CHECK expression allowed for INSERT")
	}
	for _, r := range policyReaders(t.ID, p) {
		if len(r.View.Sources) == 0 || r.View.Sources[0].Table != t.ID {
			return sqlstate.New(sqlstate.UndefinedTable, "table %s was replaced while policy %q was defined", t.QualifiedName(), p.Name).WithHint("Run the statement again.")
		}
		if err := checkReader(s, r); err != nil {
			return err
		}
		for _, source := range r.View.Sources {
			if other := s.tables.Relation(source.Table); other != nil && other.Temporary != nil && t.Temporary == nil {
				return sqlstate.New(sqlstate.InvalidTableDefinition, "a policy of table %s cannot read the temporary %s %q", t.QualifiedName(), other.Kind(), other.Name).
					WithDetail("The policy would end with the session.")
			}
		}
	}
	return cmp.Or(tablecheck.Name("policy", p.Name), s.tables.CheckCapacity())
}

// withoutRole returns the policies that remain once a role is gone, or security itself if none names the role.
func withoutRole(security *catalog.RowSecurity, role string) *catalog.RowSecurity {
	for _, p := range security.OrEmpty().Policies {
		at := slices.Index(p.Roles, role)
		switch {
		case at >= 0 && len(p.Roles) == 1:
			security = security.Without(p.Name)
		case at >= 0:
			p.Roles = slices.Delete(slices.Clone(p.Roles), at, at+1)
			security = security.With(p)
		}
	}
	return security
}

// policyNaming describes a policy of a visible table that names a role, or returns "".
func policyNaming(s *Set, role string) string {
	for _, t := range tablesWithPolicies(s.tables) {
		for _, p := range t.RowSecurity.Policies {
			if slices.Contains(p.Roles, role) {
				return s.describe(policyRef(t.ID, p.Name))
			}
		}
	}
	return ""
}

// leavePolicies takes a role out of the policies of visible tables. The actor must own those tables, because
// a role could otherwise shed a restrictive policy.
func leavePolicies(s *Set, actor privilege.Actor, role string) *sqlstate.Error {
	for _, t := range tablesWithPolicies(s.tables) {
		security := withoutRole(t.RowSecurity, role)
		if security == t.RowSecurity {
			continue
		}
		if !actor.Is(t.ACL.OwnerName()) {
			return access.NotOwner(access.DescribeRelation(t), t.ACL).WithHint("A policy of that table names role %q. Its owner or a superuser can change that.", role)
		}
		storeSecurity(s, t, security)
	}
	return nil
}
