package privilege

import (
	"cmp"
	"slices"

	"skein/sqlstate"
)

// Roles that no statement creates.
const (
	// System is the superuser that owns what nobody else does. Clients of a gateway without
	// authentication act as it. Listings call it SystemName.
	System     = ""
	SystemName = "skein"
	// Anonymous is the current user of those clients. In their statements it is a name of System.
	Anonymous = "anonymous"
	// DatabaseOwner is PostgreSQL's name for the role that owns the database.
	DatabaseOwner = "pg_database_owner"
	// Public has every role as a member.
	Public = "public"
	// Nobody is a role that has only the privileges of Public.
	Nobody = "none"

	// AllAccess may read, change and drop every object, create anywhere, and use files. It may
	// not grant. Public is a member until that is revoked.
	AllAccess    = "pg_all_access"
	ReadAllData  = "pg_read_all_data"
	WriteAllData = "pg_write_all_data"
	ReadFiles    = "pg_read_server_files"
	WriteFiles   = "pg_write_server_files"

	// Backup may read all data and the whole catalog, password hashes included. AllAccess lacks the latter.
	Backup = "pg_backup"
	// SignalBackend may cancel and end the sessions of all users but superusers. AllAccess does not include it.
	SignalBackend = "pg_signal_backend"
)

// Predefined lists the roles that carry privileges of their own.
func Predefined() []string {
	return []string{AllAccess, Backup, ReadAllData, ReadFiles, SignalBackend, WriteAllData, WriteFiles}
}

// IsPredefined reports whether a role is one of Predefined.
func IsPredefined(role string) bool { return predefined[role] != nil }

// Shown returns the name of a role in listings and errors.
func Shown(role string) string { return cmp.Or(role, SystemName) }

// maxEntries bounds the memberships of a Policy, its defaults, and its settings.
const maxEntries = 20_000

// Policy is the part of access control that belongs to no table, sequence or created schema.
type Policy struct {
	Members  []Membership `json:"members,omitempty"`
	Defaults []Default    `json:"defaults,omitempty"`
	Database *ACL         `json:"database"`
	// DefaultSchema is the ACL of the initial schema: the schema public that a new cluster has.
	DefaultSchema *ACL `json:"default_schema"`
	// InitialSchemaDropped needs the gate compat.DroppedDefaultSchema. A later schema public is a created one.
	InitialSchemaDropped bool `json:"initial_schema_dropped,omitempty"`
	// Settings are ordered by role and name.
	Settings []Setting `json:"settings,omitempty"`
	// NoInherit lists, in order, the roles that get the privileges of their roles only through SET ROLE.
	NoInherit []string `json:"no_inherit,omitempty"`
}

// Membership gives Member the privileges of Role.
type Membership struct {
	Role   string `json:"role"`
	Member string `json:"member"`
	// Admin lets Member grant and revoke Role.
	Admin bool `json:"admin,omitempty"`
}

// Default is a grant on the objects of a kind that Grantor will create.
type Default struct {
	Grant
	Kind   Kind   `json:"kind"`
	Schema string `json:"schema,omitempty"` // "" is all schemas
}

// IsInitial reports whether the default is about the grant that PUBLIC gets on every new function or type.
func (d Default) IsInitial() bool { return d.Kind.Open() && d.Grantee == Public && d.Schema == "" }

// Closes reports whether the default withholds that grant. It needs the gate compat.SecurityDefiner.
func (d Default) Closes() bool { return d.IsInitial() && d.Privileges == 0 }

var initial = &Policy{
	Members:       []Membership{{Role: AllAccess, Member: Public}},
	Database:      &ACL{Grants: []Grant{{Privileges: Database.All()}, {Grantee: Public, Privileges: Connect | Temporary}}},
	DefaultSchema: &ACL{Grants: []Grant{{Privileges: Schema.All()}, {Grantee: Public, Privileges: Usage}}},
}

// OrInitial returns p, or for nil the policy of a cluster that has never changed it.
func (p *Policy) OrInitial() *Policy { return cmp.Or(p, initial) }

// WithMember returns the policy with a membership. It refuses a cycle.
func (p Policy) WithMember(m Membership) (*Policy, *sqlstate.Error) {
	if p.rolesOf(m.Role)[m.Member] {
		return nil, sqlstate.New(sqlstate.InvalidGrant, "role %q is a member of role %q", m.Role, m.Member)
	}
	p.Members = slices.Clone(p.Members)
	switch at := slices.IndexFunc(p.Members, func(old Membership) bool { return old.Role == m.Role && old.Member == m.Member }); {
	case at >= 0:
		p.Members[at].Admin = p.Members[at].Admin || m.Admin
	case len(p.Members) == maxEntries:
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "there are already %d memberships", maxEntries)
	default:
		p.Members = append(p.Members, m)
	}
	return &p, nil
}

// WithoutMember returns the policy without a membership, or with m.Admin without its admin option.
func (p Policy) WithoutMember(m Membership) *Policy {
	at := slices.IndexFunc(p.Members, func(old Membership) bool { return old.Role == m.Role && old.Member == m.Member })
	p.Members = slices.Clone(p.Members)
	if at >= 0 && m.Admin {
		p.Members[at].Admin = false
	} else if at >= 0 {
		p.Members = slices.Delete(p.Members, at, at+1)
	}
	return &p
}

// WithoutRole returns the policy without the settings of a role, and the memberships of and in it.
func (p Policy) WithoutRole(role string) *Policy {
	p.Members = slices.DeleteFunc(slices.Clone(p.Members), func(m Membership) bool { return m.Role == role || m.Member == role })
	return p.WithInherit(role, true).WithoutSettings(func(s Setting) bool { return s.Role == role })
}

// WithInherit returns the policy in which a role has INHERIT or NOINHERIT.
func (p Policy) WithInherit(role string, inherit bool) *Policy {
	if at, listed := slices.BinarySearch(p.NoInherit, role); listed && inherit {
		p.NoInherit = slices.Concat(p.NoInherit[:at], p.NoInherit[at+1:])
	} else if !listed && !inherit {
		p.NoInherit = slices.Insert(slices.Clone(p.NoInherit), at, role)
	}
	return &p
}

// WithoutInitialSchema returns the policy of a cluster that has dropped its initial schema.
func (p Policy) WithoutInitialSchema() *Policy {
	p.DefaultSchema, p.InitialSchemaDropped = nil, true
	return &p
}

// WithDefault returns the policy with a default granted or revoked.
func (p Policy) WithDefault(d Default, revoke bool) (*Policy, *sqlstate.Error) {
	p.Defaults = slices.Clone(p.Defaults)
	at := slices.IndexFunc(p.Defaults, func(old Default) bool {
		return old.Grantor == d.Grantor && old.Grantee == d.Grantee && old.Kind == d.Kind && old.Schema == d.Schema
	})
	switch {
	case at >= 0 && !revoke && p.Defaults[at].Closes():
		p.Defaults = slices.Delete(p.Defaults, at, at+1)
	case at >= 0 && revoke:
		p.Defaults[at].Privileges &^= d.Privileges
		p.Defaults[at].Options &^= d.Privileges | d.Options
	case at >= 0:
		p.Defaults[at].Privileges |= d.Privileges
		p.Defaults[at].Options |= d.Options
	case revoke && (!d.IsInitial() || d.Privileges == 0):
	case len(p.Defaults) == maxEntries:
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "there are already %d default privileges", maxEntries)
	default:
		if revoke {
			d.Privileges = 0
		}
		p.Defaults = append(p.Defaults, d)
	}
	return p.WithoutDefaults(func(d Default) bool { return d.Privileges == 0 && !d.Closes() }), nil
}

// WithoutDefaults returns the policy without the defaults that match.
func (p Policy) WithoutDefaults(match func(Default) bool) *Policy {
	p.Defaults = slices.DeleteFunc(slices.Clone(p.Defaults), match)
	return &p
}

// NewACL returns the ACL of an object that owner creates in a schema.
func (p *Policy) NewACL(k Kind, owner, schema string) *ACL {
	grants := []Grant{{Grantee: owner, Grantor: owner, Privileges: k.All()}}
	if k.Open() && !slices.ContainsFunc(p.Defaults, func(d Default) bool { return d.Grantor == owner && d.Kind == k && d.Closes() }) {
		grants = append(grants, Grant{Grantee: Public, Grantor: owner, Privileges: k.All()})
	}
	for _, d := range p.Defaults {
		if d.Grantor == owner && d.Kind == k && !d.Closes() && (d.Schema == "" || d.Schema == schema) {
			grants = add(grants, d.Grant)
		}
	}
	if owner == System && len(grants) == 1 {
		return nil
	}
	return &ACL{Owner: owner, Grants: grants}
}

// rolesOf returns the roles that start are members of, directly or not, and those themselves.
func (p *Policy) rolesOf(start ...string) map[string]bool { return p.reachable(nil, start...) }

// reachable is rolesOf without the memberships of the roles in the sorted list ends.
func (p *Policy) reachable(ends []string, start ...string) map[string]bool {
	roles := map[string]bool{}
	for _, role := range start {
		roles[role] = true
	}
	for grown := true; grown; {
		grown = false
		for _, m := range p.Members {
			if !roles[m.Member] || roles[m.Role] {
				continue
			}
			if _, end := slices.BinarySearch(ends, m.Member); !end {
				roles[m.Role], grown = true, true
			}
		}
	}
	return roles
}
