package backup

import (
	"encoding/json"
	"slices"

	"skein/internal/base/sqllex"
	"skein/internal/metastore"
)

// link adds the statement that gives a user a link to single sign-on, or none for nil.
func (s *script) link(user string, l *metastore.Link) {
	label := "NULL"
	if l != nil {
		text, _ := json.Marshal(l) // A Link has only texts, numbers and flags.
		label = sqllex.QuoteString(string(text))
	}
	s.add("SECURITY LABEL FOR oidc ON ROLE %s IS %s", sqllex.QuoteName(user), label)
}

// sameLink reports whether two links grant the same to the same account. Either may be nil.
func sameLink(a, b *metastore.Link) bool {
	return a == b || a.SameAccount(b) && a.Superuser == b.Superuser && slices.Equal(a.Roles, b.Roles)
}

// manualSuperuser reports whether a statement, rather than a provider's group, made a user a superuser.
func manualSuperuser(u metastore.User) bool {
	return u.Superuser && (u.Link == nil || !u.Link.Superuser)
}
