package gateway

import (
	"context"

	"skein/flightproto"
	"skein/gateway/auth"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/sessionctx"
	"skein/internal/metastore"
)

// Identity is the authenticated user of a call.
type Identity = auth.Identity

// AnonymousUser is the user of unauthenticated calls.
const AnonymousUser = sessionctx.AnonymousUser

// anonymous returns the identity of every call to a gateway without authentication.
func anonymous(context.Context) Identity {
	return Identity{User: AnonymousUser, Roles: []string{flightproto.RoleSuperuser}, Superuser: true}
}

// authenticated returns the identity of a call that an Authenticator has accepted. Otherwise it returns the zero
// Identity, which matches no user.
func authenticated(ctx context.Context) Identity {
	id, _ := auth.FromContext(ctx)
	return id
}

// usersDirectory is where the gateway's Authenticator finds users and keys.
type usersDirectory struct{ cluster *cluster.Client }

func (d usersDirectory) Metadata() *metastore.MetaSnapshot { return d.cluster.Current().Meta }

func (d usersDirectory) Refusal() error { return d.cluster.Refusal() }

func (d usersDirectory) Refresh(ctx context.Context) error {
	_, err := d.cluster.Fresh(ctx)
	return err
}
