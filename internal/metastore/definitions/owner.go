package definitions

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/metastore/tableset"
	"skein/internal/privilege"
	"skein/sqlstate"
)

func init() {
	register(dropUser)
}

// entriesNamed returns the objects of a change, each once.
func (s *Set) entriesNamed(objects []privilege.Object) ([]entry, *sqlstate.Error) {
	in := &scope{}
	for _, o := range objects {
		switch {
		case o.ID != 0:
			in.ids = append(in.ids, o.ID)
		case o.Kind == privilege.Schema:
			in.schemas = append(in.schemas, o.Name)
		default:
			in.terms = append(in.terms, tableset.InSchema(o.Name))
		}
	}
	all := slices.DeleteFunc(s.entries(in), func(o entry) bool { return o.hidden })
	named := map[privilege.Object]bool{}
	for _, o := range objects {
		switch {
		case o.ID == 0 && o.Kind != privilege.Database:
			if catalog.ReservedSchema(o.Name) {
				return nil, sqlstate.New(sqlstate.InvalidGrant, "schema %q belongs to the system, and every role may read it", o.Name)
			}
			if err := s.checkSchema(&catalog.Table{Schema: o.Name}); err != nil {
				return nil, err
			}
		case !slices.ContainsFunc(all, func(known entry) bool { return known.Object == o }):
			return nil, sqlstate.New(sqlstate.UndefinedTable, "another statement has dropped or replaced the relation").WithHint("Run the statement again.")
		}
		named[o] = true
	}
	return slices.DeleteFunc(all, func(o entry) bool {
		return !named[o.Object] && (o.ID == 0 || !named[privilege.Object{Kind: o.Kind, Name: o.schema}])
	}), nil
}

// setOwner gives an object and its parts to a role.
func (s *Set) setOwner(o entry, owner string) {
	s.setACL(o.ref, o.acl.WithOwner(o.Kind, owner))
	s.passOwner(o.ref, owner)
}

// passOwner gives the parts of an object to its owner.
func (s *Set) passOwner(whole ref, owner string) {
	for _, part := range s.parts(whole) {
		if part.acl.OwnerName() != owner {
			s.setOwner(part, owner)
		}
	}
}

// alterOwner lets an owner transfer an object only to a role that the owner is a member of, and that could have created
// the object. Otherwise a view could be made to read with another role's privileges.
func alterOwner(s *Set, actor privilege.Actor, named []privilege.Object, owner string) *sqlstate.Error {
	objects, err := s.entriesNamed(named)
	if err != nil {
		return err
	}
	for _, o := range objects {
		switch {
		case !actor.Is(o.acl.OwnerName()):
			return access.NotOwner(s.describe(o.ref), o.acl)
		case !actor.MemberOf(owner):
			return access.NotMember(actor, owner)
		case o.part && o.acl.OwnerName() != owner:
			return sqlstate.New(sqlstate.FeatureNotSupported, "%s belongs to a column", s.describe(o.ref)).WithHint("Change the owner of its table.")
		case !actor.Superuser && o.schema != "" && !catalog.ReservedSchema(o.schema) && s.roles.actor(owner).Held(privilege.Schema, schemaACL(s, o.schema))&privilege.Create == 0:
			return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for schema %s", catalog.QuoteIdent(o.schema)).
				WithDetail("The new owner %q lacks CREATE.", owner)
		}
		s.setOwner(o, owner)
	}
	return nil
}

// checkReplace refuses a relation whose creator may not drop the one that it replaces.
func checkReplace(s *Set, old, t *catalog.Table) *sqlstate.Error {
	if old == nil || s.roles.actor(t.ACL.OwnerName()).Owns(old.ACL) {
		return nil
	}
	return access.NotOwner(access.DescribeRelation(old), old.ACL)
}

func requireMember(actor privilege.Actor, roles ...string) *sqlstate.Error {
	for _, role := range roles {
		if !actor.Is(role) {
			return access.NotMember(actor, role)
		}
	}
	return nil
}

func reassignOwned(s *Set, actor privilege.Actor, from []string, to string) *sqlstate.Error {
	if err := requireMember(actor, append(from, to)...); err != nil {
		return err
	}
	for _, o := range s.entries(nil) {
		if slices.Contains(from, o.acl.OwnerName()) {
			s.setACL(o.ref, o.acl.WithOwner(o.Kind, to))
		}
	}
	for _, role := range from {
		s.history.reassign(role, to)
	}
	return nil
}

func dropOwned(s *Set, actor privilege.Actor, roles []string, cascade bool) *sqlstate.Error {
	if err := requireMember(actor, roles...); err != nil {
		return err
	}
	if slices.Contains(roles, privilege.System) {
		return sqlstate.New(sqlstate.DependentObjects, "cannot drop the objects of role %q, because the system needs some of them", privilege.SystemName)
	}
	if err := mayRevokeAll(s, actor, roles); err != nil {
		return err
	}
	for r := range s.tables.All() {
		if t := r.Table; !r.Hidden && t.Mirror != "" && slices.Contains(roles, t.ACL.OwnerName()) {
			return t.MirrorRefusal("drop")
		}
	}
	for _, role := range roles {
		s.history.revoke(role)
	}
	var owned []ref
	for _, o := range s.entries(nil) {
		for _, role := range roles {
			if o.acl.Mentions(role) {
				o.acl, _ = o.acl.Without(o.Kind, privilege.Grant{Grantor: o.acl.Owner, Grantee: role, Privileges: o.Kind.All()}, true) // cannot fail with cascade
				s.setACL(o.ref, o.acl)
			}
		}
		if !o.hidden && !o.part && !o.permanent && slices.Contains(roles, o.acl.OwnerName()) {
			owned = append(owned, o.ref)
		}
	}
	for _, role := range roles {
		if err := leavePolicies(s, actor, role); err != nil {
			return err
		}
	}
	s.roles.setPolicy(s.roles.policy.OrInitial().WithoutDefaults(func(d privilege.Default) bool {
		return slices.Contains(roles, d.Grantor) || slices.Contains(roles, d.Grantee)
	}))
	// Each drop takes a metadata version, even if it is empty.
	stages := s.byStage(owned)
	err := cmp.Or(s.drop(stages[dropFirst], cascade), s.drop(stages[dropLate], cascade))
	for _, r := range stages[dropLast] {
		err = cmp.Or(err, s.drop([]ref{r}, cascade))
	}
	if err != nil && !cascade {
		return &sqlstate.Error{Code: err.Code, Message: err.Message, Detail: err.Detail, Hint: "Use DROP OWNED BY ... CASCADE."}
	}
	return err
}

// mayRevokeAll refuses a plain member that would take a role's privileges from the other members.
// The entries of earlier releases have no clock, and replay as they did.
func mayRevokeAll(s *Set, actor privilege.Actor, roles []string) *sqlstate.Error {
	p := s.roles.policy.OrInitial()
	for _, role := range roles {
		shared := slices.ContainsFunc(p.Members, func(m privilege.Membership) bool { return m.Role == role })
		if !shared || actor.Administers(p, role) || actor.Is(privilege.AllAccess) || s.Now == 0 && s.Counters.Timestamp == 0 {
			continue
		}
		if slices.ContainsFunc(s.entries(nil), func(o entry) bool { return o.acl.Mentions(role) && !actor.Owns(o.acl) }) ||
			slices.ContainsFunc(p.Defaults, func(d privilege.Default) bool { return d.Grantee == role && !actor.Is(d.Grantor) }) {
			return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to revoke the privileges that others have granted to role %q", role).
				WithHint("A superuser may, and a member WITH ADMIN OPTION.")
		}
	}
	return nil
}

// dropUser refuses a role that has privileges or owns objects. While PUBLIC has all access,
// ownership decides nothing, and the objects pass to the system role. A SECURITY DEFINER function never does.
func dropUser(s *Set, r *metastore.DropUser) metastore.Answer {
	p := s.roles.policy.OrInitial()
	if _, known := s.roles.users.Lookup(r.Name); !known {
		return metastore.Reject(undefinedUser(r.Name))
	}
	inUse := func(detail string) metastore.Answer {
		name := catalog.QuoteIdent(r.Name)
		return metastore.Reject(sqlstate.New(sqlstate.DependentObjects, "role %q cannot be dropped because some objects depend on it", r.Name).
			WithDetail("%s", detail).WithHint("Run REASSIGN OWNED BY %s TO another role, and DROP OWNED BY %[1]s.", name))
	}
	open := s.roles.actor(privilege.Nobody).Is(privilege.AllAccess)
	var owned []entry
	for _, o := range s.entries(nil) {
		switch {
		case o.acl.Mentions(r.Name):
			return inUse("It has privileges on " + s.describe(o.ref) + ".")
		case o.acl.OwnerName() != r.Name:
		case !open && !o.hidden, o.Kind == privilege.Function && s.objects.get(catalog.ObjectID(o.ID)).IsDefiner():
			return inUse("It owns " + s.describe(o.ref) + ".")
		default:
			owned = append(owned, o)
		}
	}
	if slices.ContainsFunc(p.Defaults, func(d privilege.Default) bool { return d.Grantor == r.Name || d.Grantee == r.Name }) {
		return inUse("It appears in default privileges.")
	}
	if policy := policyNaming(s, r.Name); policy != "" {
		return inUse("It is a target of " + policy + ".")
	}
	answer := s.roles.drop(r)
	if answer.Rejected != nil {
		return answer
	}
	heir := privilege.System
	if !open { // An unpublished table must not gain a superuser's rights.
		heir = privilege.Nobody
	}
	for _, o := range owned {
		s.setACL(o.ref, o.acl.WithOwner(o.Kind, heir))
	}
	s.history.revoke(r.Name)
	removeFromRetiredPolicies(s.tables, r.Name)
	s.history.reassign(r.Name, heir)
	if s.roles.policy != nil {
		s.roles.setPolicy(s.roles.policy.WithoutRole(r.Name))
	}
	return answer
}
