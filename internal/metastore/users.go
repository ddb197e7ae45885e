package metastore

import (
	"slices"
	"strings"
)

// Commands about users. Each has a JSON request below and answers a TableReply
// without a table.
const (
	CmdPutUser  = "put_user"  // PutUser
	CmdDropUser = "drop_user" // DropUser
)

// User is a user or role.
type User struct {
	ID        uint64 `json:"id"` // never given out again
	Name      string `json:"name"`
	Superuser bool   `json:"superuser,omitempty"`
	// PasswordHash is as package gateway/auth writes it; "" lets nobody log in.
	PasswordHash string `json:"password_hash,omitempty"`
	// Credential changes with the password, which invalidates the tokens issued before.
	Credential uint64 `json:"credential"`
	// NoLogin marks a role that cannot log in, even with a password.
	NoLogin bool `json:"no_login,omitempty"`
	// ConnectionLimit bounds the user's connections to each gateway. Nil is no bound.
	ConnectionLimit *int `json:"connection_limit,omitempty"`
	// BypassRLS exempts the role from row-level security. It needs the gate compat.RowSecurity.
	BypassRLS bool `json:"bypass_rls,omitempty"`
	// Link is nil unless the user logs in through an identity provider. It needs the gate compat.SingleSignOn.
	Link *Link `json:"link,omitempty"`
	// NoInherit says that privilege.Policy.NoInherit lists the role. It needs the gate compat.RoleAttributes.
	NoInherit bool `json:"no_inherit,omitempty"`
	// ValidUntil is the TIMESTAMPTZ after which the password is refused, or nil. It needs the same gate.
	ValidUntil *int64 `json:"valid_until,omitempty"`
}

// CanLogIn reports whether the user may log in and has a password.
func (u User) CanLogIn() bool { return !u.NoLogin && u.PasswordHash != "" }

// PutUser creates or changes a user. Nil fields stay unchanged.
type PutUser struct {
	RequestID string `json:"request_id"`
	Name      string `json:"name"`
	// Create makes a user, who must not exist; else the user must exist.
	Create       bool    `json:"create,omitempty"`
	Superuser    *bool   `json:"superuser,omitempty"`
	PasswordHash *string `json:"password_hash,omitempty"`
	NoLogin      *bool   `json:"no_login,omitempty"`
	// ConnectionLimit is negative for none.
	ConnectionLimit *int `json:"connection_limit,omitempty"`
	// BypassRLS needs the gate compat.RowSecurity.
	BypassRLS *bool `json:"bypass_rls,omitempty"`
	// NoInherit and ValidUntil need the gate compat.RoleAttributes.
	NoInherit  *bool  `json:"no_inherit,omitempty"`
	ValidUntil *int64 `json:"valid_until,omitempty"`
}

func (PutUser) Command() string { return CmdPutUser }

// DropUser removes a user.
type DropUser struct {
	RequestID string `json:"request_id"`
	Name      string `json:"name"`
}

func (DropUser) Command() string { return CmdDropUser }

// User returns a user by name.
func (s *MetaSnapshot) User(name string) (User, bool) {
	i, ok := slices.BinarySearchFunc(s.Users, name, func(u User, name string) int { return strings.Compare(u.Name, name) })
	if !ok {
		return User{}, false
	}
	return s.Users[i], true
}
