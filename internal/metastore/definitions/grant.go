package definitions

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/privilege"
	"skein/sqlstate"
)

func init() {
	register(func(s *Set, r *metastore.ChangeAccess) metastore.Answer {
		trial := s.host.Fork()
		trial.Now = s.Now
		if answer := changeAccess(trial, r); answer.Rejected != nil {
			return answer
		}
		return changeAccess(s, r)
	})
}

// changeAccess may reject a request after it has changed the state, so try it on a fork first.
func changeAccess(s *Set, r *metastore.ChangeAccess) metastore.Answer {
	c, actor := r.Change, s.roles.actor(r.Actor)
	var unknownRole, unknownGrantee *sqlstate.Error
	c.Roles, unknownRole = s.roles.resolve(c.Roles, false)
	c.Grantees, unknownGrantee = s.roles.resolve(c.Grantees, c.Action != privilege.SetOwner && c.Action != privilege.ReassignOwned)
	if err := cmp.Or(unknownRole, unknownGrantee); err != nil {
		return metastore.Reject(err)
	}
	if c.GrantedBy != "" {
		by, err := s.roles.resolve([]string{c.GrantedBy}, false)
		if err != nil {
			return metastore.Reject(err)
		}
		if !actor.Is(by[0]) {
			return metastore.Reject(access.NotMember(actor, by[0]))
		}
		actor = s.roles.actor(by[0])
	}
	if c.Option && !c.Revoke && slices.Contains(c.Grantees, privilege.Public) {
		return metastore.Reject(sqlstate.New(sqlstate.InvalidGrant, "PUBLIC cannot have a grant option or an admin option"))
	}
	s.Counters.Version++
	err := sqlstate.New(sqlstate.InvalidParameter, "malformed change %q of privileges", c.Action)
	switch {
	case c.Action == privilege.OnObjects:
		err = grantOnObjects(s, actor, &c)
	case c.Action == privilege.OnRoles:
		err = grantRoles(s, actor, &c)
	case c.Action == privilege.OnDefaults:
		err = grantDefaults(s, actor, &c)
	case c.Action == privilege.SetOwner && len(c.Grantees) == 1:
		err = alterOwner(s, actor, c.Objects, c.Grantees[0])
	case c.Action == privilege.ReassignOwned && len(c.Grantees) == 1:
		err = reassignOwned(s, actor, c.Roles, c.Grantees[0])
	case c.Action == privilege.DropOwned:
		err = dropOwned(s, actor, c.Roles, c.Cascade)
	case c.Action == privilege.OnSettings && c.Setting != nil:
		err = s.roles.changeSetting(s.host.Compatibility(), actor, *c.Setting, c.Revoke)
	}
	if err != nil {
		return metastore.Reject(err)
	}
	return s.Accepted(nil)
}

func checkPrivileges(c *privilege.Change, k privilege.Kind) *sqlstate.Error {
	if other := c.Privileges &^ k.All(); other != 0 {
		return sqlstate.New(sqlstate.InvalidGrant, "invalid privilege type %s for a %s", other, k).WithHint("A %s has %s.", k, k.All())
	}
	return nil
}

func grantOnObjects(s *Set, actor privilege.Actor, c *privilege.Change) *sqlstate.Error {
	objects, err := s.entriesNamed(c.Objects)
	if err != nil {
		return err
	}
	for _, o := range objects {
		if err := checkPrivileges(c, o.Kind); err != nil {
			return err
		}
		if len(c.Columns) == 0 || c.Privileges != 0 {
			o.acl, err = grantOnWhole(s, actor, c, o)
		}
		if err == nil && len(c.Columns) > 0 {
			o.acl, err = grantOnColumns(s, actor, c, o)
		}
		if err != nil {
			return err
		}
		s.setACL(o.ref, o.acl)
	}
	return nil
}

// grantOnWhole returns the ACL of an object with the change's Privileges granted or revoked.
func grantOnWhole(s *Set, actor privilege.Actor, c *privilege.Change, o entry) (acl *privilege.ACL, err *sqlstate.Error) {
	grantor, ok := actor.Grantor(o.Kind, o.acl, cmp.Or(c.Privileges, o.Kind.All()))
	if !ok {
		return nil, notGrantor(s.describe(o.ref), o.acl)
	}
	for _, grantee := range c.Grantees {
		if g := c.Grant(o.Kind, grantor, grantee); c.Revoke {
			o.acl, err = o.acl.Without(o.Kind, g, c.Cascade)
		} else {
			o.acl, err = o.acl.With(o.Kind, g)
		}
		if err != nil {
			return nil, err
		}
	}
	return o.acl, nil
}

func notGrantor(what string, acl *privilege.ACL) *sqlstate.Error {
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to change the privileges on %s", what).
		WithHint("Its owner %q may, and roles that have them WITH GRANT OPTION.", privilege.Shown(acl.OwnerName()))
}

func grantRoles(s *Set, actor privilege.Actor, c *privilege.Change) (err *sqlstate.Error) {
	p := s.roles.policy.OrInitial()
	if slices.Contains(c.Roles, privilege.System) || slices.Contains(c.Grantees, privilege.System) {
		return sqlstate.New(sqlstate.InvalidGrant, "role %q cannot have members or be one", privilege.SystemName)
	}
	for _, role := range c.Roles {
		if !actor.Superuser && p.PassesLimits(role) {
			return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to change the members of role %q, which passes limits to them", role).
				WithHint("A superuser may.")
		}
		if !actor.Administers(p, role) || s.roles.users.Get(role).Superuser && !actor.Superuser {
			return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to change the members of role %q", role).
				WithHint("A superuser may, and a member WITH ADMIN OPTION.")
		}
		for _, member := range c.Grantees {
			if m := (privilege.Membership{Role: role, Member: member, Admin: c.Option}); c.Revoke {
				p = p.WithoutMember(m)
			} else if p, err = p.WithMember(m); err != nil {
				return err
			}
			if !c.Revoke || !c.Option {
				s.roles.detach(member, role)
			}
		}
	}
	s.history.recordJoins(s.roles.policy.OrInitial(), p)
	s.roles.setPolicy(p)
	return nil
}

func grantDefaults(s *Set, actor privilege.Actor, c *privilege.Change) (err *sqlstate.Error) {
	p, creators := s.roles.policy.OrInitial(), c.Roles
	if len(creators) == 0 {
		creators = []string{actor.Name}
	}
	for _, o := range c.Objects {
		if o.Name != "" {
			err = s.checkSchema(&catalog.Table{Schema: o.Name})
		}
		if err := cmp.Or(err, checkPrivileges(c, o.Kind)); err != nil {
			return err
		}
		for _, creator := range creators {
			if !actor.MemberOf(creator) {
				return access.NotMember(actor, creator)
			}
			for _, grantee := range c.Grantees {
				d := privilege.Default{Grant: c.Grant(o.Kind, creator, grantee), Kind: o.Kind, Schema: o.Name}
				if c.Revoke && d.IsInitial() && !s.host.Compatibility().Open(compat.SecurityDefiner) {
					return sqlstate.New(sqlstate.ObjectNotInState, "revoking the default %s from PUBLIC is not available while the cluster's upgrade is not finalized", d.Kind.All()).
						WithHint("Run skein admin upgrade finalize.")
				}
				if p, err = p.WithDefault(d, c.Revoke); err != nil {
					return err
				}
			}
		}
	}
	s.roles.setPolicy(p)
	return nil
}
