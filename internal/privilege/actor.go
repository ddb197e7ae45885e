package privilege

import "slices"

// Actor is a role together with all roles that it is a member of.
type Actor struct {
	Name      string
	Superuser bool
	// BypassRLS exempts the role from row-level security. Like Superuser, it is not inherited.
	BypassRLS bool
	roles     map[string]bool // those whose privileges it has
	policy    *Policy
}

// Actor resolves the memberships of a role. Being a superuser is not inherited.
func (p *Policy) Actor(role string, superuser bool) Actor {
	if superuser {
		return Actor{Name: role, Superuser: true}
	}
	return Actor{Name: role, roles: p.reachable(p.NoInherit, role, Public), policy: p}
}

// Is reports whether the actor has the privileges of a role.
func (a Actor) Is(role string) bool { return a.Superuser || a.roles[role] }

// MemberOf reports whether the actor may SET ROLE to a role. With NOINHERIT, it may lack that role's privileges.
func (a Actor) MemberOf(role string) bool { return a.Is(role) || a.memberships()[role] }

func (a Actor) memberships() map[string]bool {
	if a.policy == nil || len(a.policy.NoInherit) == 0 {
		return a.roles
	}
	return a.policy.rolesOf(a.Name, Public)
}

// Owns reports whether the actor may alter and drop an object.
func (a Actor) Owns(acl *ACL) bool { return a.Is(acl.OwnerName()) || a.Is(AllAccess) }

// Administers reports whether the actor has the admin option of a role.
func (a Actor) Administers(p *Policy, role string) bool {
	roles := a.memberships()
	return a.Superuser || slices.ContainsFunc(p.Members, func(m Membership) bool { return m.Admin && m.Role == role && roles[m.Member] })
}

// predefined lists what each predefined role may do with all objects of a kind.
var predefined = map[string]map[Kind]Set{
	AllAccess:     {Table: Table.All(), Sequence: Sequence.All(), Schema: Schema.All(), Database: Create | Temporary, Files: Files.All(), Function: Execute, Type: Usage},
	Backup:        {Table: Select, Sequence: Select, Schema: Usage},
	ReadAllData:   {Table: Select, Sequence: Select, Schema: Usage},
	WriteAllData:  {Table: Insert | Update | Delete, Sequence: Update, Schema: Usage},
	ReadFiles:     {Files: Select},
	SignalBackend: {},
	WriteFiles:    {Files: Insert},
}

// Held returns the actor's privileges on an object.
func (a Actor) Held(k Kind, acl *ACL) (held Set) {
	if a.Superuser {
		return k.All()
	}
	for role, byKind := range predefined {
		if a.roles[role] {
			held |= byKind[k]
		}
	}
	if acl != nil {
		for _, g := range acl.Grants {
			if a.roles[g.Grantee] {
				held |= g.Privileges
			}
		}
	}
	return held
}

// Grantor returns the role in whose name the actor may grant all of the privileges. That is the
// owner, or else a role that has their grant options.
func (a Actor) Grantor(k Kind, acl *ACL, privileges Set) (role string, ok bool) {
	if a.Is(acl.OwnerName()) {
		return acl.OwnerName(), true
	}
	if acl == nil {
		return "", false
	}
	options := acl.options(k)
	for _, g := range acl.Grants {
		if a.roles[g.Grantee] && privileges&^options[g.Grantee] == 0 {
			return g.Grantee, true
		}
	}
	return "", false
}
