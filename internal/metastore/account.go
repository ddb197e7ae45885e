package metastore

import (
	"iter"
	"strings"

	"skein/catalog"
	"skein/sqlstate"
)

// UserOfAccount returns the name of the user that a provider's account logs in as, and whether that user is linked to
// the account. name is the user name in the account's token. It is used only while the account has no user, because a
// provider may change every claim but the issuer and the subject.
//
// An account has several users if release 0.4 saw it under several names, or if a superuser linked them. The login is
// then refused if any of them has NOLOGIN. Otherwise it gets the user with that name, or else the newest. The result
// does not depend on the order of users.
func UserOfAccount(users iter.Seq[User], name string, account *Link) (user string, linked bool, _ *sqlstate.Error) {
	var own, blocked, named, similar User // ids start at 1
	accounts := 0
	for u := range users {
		switch {
		case u.Link.SameAccount(account):
			if accounts++; u.Name == name || own.Name != name && u.ID > own.ID {
				own = u
			}
			if u.NoLogin && u.ID > blocked.ID {
				blocked = u
			}
		case u.Name == name:
			named = u
		case strings.EqualFold(u.Name, name) && u.ID > similar.ID:
			similar = u
		}
	}
	refuse := func(format string, args ...any) *sqlstate.Error {
		return sqlstate.New(sqlstate.InvalidAuthorization, format, args...)
	}
	switch {
	case accounts > 1 && blocked.ID != 0:
		return own.Name, true, refuse("role %q is not permitted to log in, and neither are the other users of its account of single sign-on", blocked.Name).
			WithHint("A superuser can run ALTER ROLE ... LOGIN, or remove that role's link with SECURITY LABEL FOR oidc ON ROLE %s IS NULL.", catalog.QuoteIdent(blocked.Name))
	case accounts > 0:
		return own.Name, true, nil
	case named.Link != nil && named.Link.Issuer != account.Issuer && !named.NoLogin:
		return name, false, refuse("user %q belongs to another account of single sign-on, at another issuer", name).
			WithHint("If the provider or its URL has changed, a superuser can give the user a new link with SECURITY LABEL FOR oidc ON ROLE %s.", catalog.QuoteIdent(name))
	case named.ID == 0 && similar.ID != 0:
		return name, false, refuse("user %q does not exist, and differs from user %q only by letter case", name, similar.Name).
			WithHint("If they are one person, a superuser can link that user with SECURITY LABEL FOR oidc. Otherwise a superuser can run CREATE USER %s.", catalog.QuoteIdent(name))
	}
	return name, false, nil
}
