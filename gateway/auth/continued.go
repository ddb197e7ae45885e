package auth

import (
	"cmp"
	"context"
	"sync"

	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// CheckLogin fails if a user could no longer log in with the identity that it had at the start of a call. Long-lived
// streams must repeat this check.
func CheckLogin(meta *metastore.MetaSnapshot, was metastore.User) error {
	u, ok := meta.User(was.Name)
	if !ok || u.ID != was.ID || u.Credential != was.Credential || u.Superuser != was.Superuser {
		return sqlstate.New(sqlstate.InvalidAuthorization, "role %q was dropped, or its password or its SUPERUSER attribute has changed", was.Name).
			WithHint("Log in again.")
	}
	return admit(meta, u)
}

// Login is the login of a network connection. It is safe for concurrent use.
type Login struct {
	mu     sync.Mutex
	id     Identity
	user   metastore.User
	chosen string // the stored form of the password that the connection has set last, or ""
}

type loginKey struct{}

// WithLogin returns the Login of a user who has just logged in, and the context of the connection's calls.
func WithLogin(ctx context.Context, meta *metastore.MetaSnapshot, id Identity) (context.Context, *Login) {
	l := &Login{id: id}
	l.user, _ = meta.User(id.User)
	l.user.Name, l.user.ID, l.user.Superuser = id.User, id.UserID, id.Superuser
	return context.WithValue(ctx, loginKey{}, l), l
}

// Check is CheckLogin and CheckExpiry, but it accepts a password that the connection itself has set.
func (l *Login) Check(meta *metastore.MetaSnapshot) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if u, _ := meta.User(l.user.Name); l.chosen != "" && u.PasswordHash == l.chosen {
		l.user.Credential = u.Credential
	}
	return cmp.Or(CheckLogin(meta, l.user), l.id.CheckExpiry(walltime.Now()))
}

// KeepLogin must be called before a user's stored password is changed to stored. If the call comes over a connection of
// that user, that connection stays valid after the change.
func KeepLogin(ctx context.Context, user, stored string) {
	if l, ok := ctx.Value(loginKey{}).(*Login); ok {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.user.Name == user {
			l.chosen = stored
		}
	}
}
