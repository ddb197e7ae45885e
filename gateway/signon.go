package gateway

import (
	"context"

	"skein/gateway/auth"
	"skein/gateway/internal/provider"
	"skein/internal/metastore"
)

// SignOn describes the OpenID Connect provider whose tokens a gateway accepts.
type SignOn = provider.Config

// startSignOn keeps the provider's keys up to date until life ends. It returns nil for a gateway without single
// sign-on.
func (g *Server) startSignOn(life context.Context) (*auth.SignOn, error) {
	if g.cfg.SignOn == nil || !g.cfg.Authenticate {
		return nil, nil
	}
	p, err := provider.New(*g.cfg.SignOn, g.cfg.Logger)
	if err != nil {
		return nil, err
	}
	g.background.Go(func() { p.Run(life) })
	return &auth.SignOn{Provider: p, Record: g.recordSignOn}, nil
}

// recordSignOn returns once a change of the user is in effect on every gateway, as a REVOKE does.
func (g *Server) recordSignOn(ctx context.Context, request metastore.SignOn) (*metastore.LinkChange, error) {
	reply, err := g.cluster.Decide(ctx, request, "the login was recorded")
	if err != nil {
		return nil, err
	}
	if err = g.cluster.SyncCommitted(ctx, reply.Version); err == nil && reply.Link.Changed() {
		g.cluster.Lease.AwaitLeases(ctx)
	}
	return reply.Link, err
}
