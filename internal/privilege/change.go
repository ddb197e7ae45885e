package privilege

// Action is what a Change does.
type Action string

// The actions, each with the fields that it reads.
const (
	OnObjects     Action = "objects"        // grants Privileges on Objects to Grantees
	OnRoles       Action = "roles"          // makes Grantees members of Roles
	OnDefaults    Action = "defaults"       // grants Privileges to Grantees on what Roles will create; Objects name kind and schema
	SetOwner      Action = "set_owner"      // gives Objects to the one grantee
	ReassignOwned Action = "reassign_owned" // gives all objects of Roles to the one grantee
	DropOwned     Action = "drop_owned"     // drops all objects of Roles, and revokes their privileges
	OnSettings    Action = "settings"       // stores Setting. Revoke removes it, or without a name all that the actor may.
)

// Change is one statement about privileges, ownership or the settings of a role.
type Change struct {
	Action Action `json:"action"`
	// Revoke reverses one of the actions that grant.
	Revoke bool `json:"revoke,omitempty"`
	// Option also grants the grant or admin option. With Revoke, only that is revoked.
	Option  bool `json:"option,omitempty"`
	Cascade bool `json:"cascade,omitempty"`
	// Privileges of 0 are all that an object has, or none if the change has Columns.
	Privileges Set      `json:"privileges,omitempty"`
	Objects    []Object `json:"objects,omitempty"`
	// Columns are further privileges, on single columns of Objects. They need the gate compat.ColumnPrivileges.
	Columns  []ColumnChange `json:"columns,omitempty"`
	Roles    []string       `json:"roles,omitempty"`
	Grantees []string       `json:"grantees,omitempty"`
	// GrantedBy, if not "", is the role that acts. The actor must have its privileges.
	GrantedBy string   `json:"granted_by,omitempty"`
	Setting   *Setting `json:"setting,omitempty"`
}

// ColumnChange is the part of a Change that concerns one column.
type ColumnChange struct {
	// Object is the place of the table or view in Change.Objects.
	Object     int `json:"object,omitempty"`
	Column     int `json:"column"` // its id
	Privileges Set `json:"privileges"`
}

// Grant returns the change as a grant on an object of a kind. For a revocation, the result has
// what is taken away.
func (c *Change) Grant(k Kind, grantor, grantee string) Grant {
	g := Grant{Grantor: grantor, Grantee: grantee, Privileges: c.Privileges}
	if g.Privileges == 0 {
		g.Privileges = k.All()
	}
	if c.Option {
		g.Options = g.Privileges
	}
	if c.Option && c.Revoke {
		g.Privileges = 0
	}
	return g
}
