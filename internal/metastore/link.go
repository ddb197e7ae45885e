package metastore

import "skein/sqlstate"

// Commands about the users of an identity provider. Both need the gate compat.SingleSignOn.
const (
	CmdSignOn   = "sign_on"   // SignOn -> TableReply with Link
	CmdLinkUser = "link_user" // LinkUser -> TableReply with Link
)

// ErrSignOnGated returns the refusal while the gate compat.SingleSignOn is closed.
func ErrSignOnGated() *sqlstate.Error {
	return sqlstate.New(sqlstate.ObjectNotInState, "single sign-on is not available before the upgrade is finalized").
		WithHint("Log in with a password, and run skein admin upgrade finalize.")
}

// Link ties a user to an account at an identity provider. A user who has one has no password.
// A stored Link is replaced, never modified.
type Link struct {
	Issuer  string `json:"issuer"`
	Subject string `json:"subject"`
	// Roles are the memberships that the provider's groups have given. Those granted by hand are not among them.
	Roles []string `json:"roles,omitempty"`
	// Superuser says that the user's attribute comes from a group.
	Superuser bool `json:"superuser,omitempty"`
	// IssuedAt is the Unix time of the newest token, and Groups a digest of its groups. A change of only these
	// two makes no metadata version, so a snapshot may have older values.
	IssuedAt int64  `json:"issued_at,omitempty"`
	Groups   string `json:"groups,omitempty"`
}

// SameAccount reports whether two links name one account. Either may be nil.
func (l *Link) SameAccount(other *Link) bool {
	return l != nil && other != nil && l.Issuer == other.Issuer && l.Subject == other.Subject
}

// SignOn records a login with a provider's token, which the gateway has verified. It links the user
// at the first login, and makes the user's memberships follow the token unless a newer one was recorded.
type SignOn struct {
	RequestID string `json:"request_id"`
	Name      string `json:"name"`
	// Token has the roles that the token's groups map to.
	Token Link `json:"token"`
	// Create allows a user who does not exist.
	Create bool `json:"create,omitempty"`
}

func (SignOn) Command() string { return CmdSignOn }

// LinkUser replaces a user's link. A nil Link removes it, with what the provider's groups have given.
type LinkUser struct {
	RequestID string `json:"request_id"`
	Name      string `json:"name"`
	Link      *Link  `json:"link,omitempty"`
}

func (LinkUser) Command() string { return CmdLinkUser }

// LinkChange is what a command has done to a user.
type LinkChange struct {
	Created bool     `json:"created,omitempty"`
	Linked  bool     `json:"linked,omitempty"`
	Granted []string `json:"granted,omitempty"`
	Revoked []string `json:"revoked,omitempty"`
	// Superuser is the new attribute, or nil if it is unchanged.
	Superuser *bool `json:"superuser,omitempty"`
	// Skipped has the reason for each role that could not be granted.
	Skipped []string `json:"skipped,omitempty"`
}

// Changed reports whether the command has changed what the user is or may do.
func (c *LinkChange) Changed() bool {
	return c.Created || c.Linked || len(c.Granted)+len(c.Revoked) > 0 || c.Superuser != nil
}
