package gateway

import (
	"context"
	"crypto/tls"
	"net"

	"skein/gateway/internal/pgserver"
)

// PostgresALPN is the name of PostgreSQL's protocol in a TLS handshake.
const PostgresALPN = pgserver.ALPN

func (g *Server) newPostgres() *pgserver.Server {
	cfg := pgserver.Config{Engine: g.engine, Logger: g.cfg.Logger, Started: func() error {
		if len(g.cluster.Current().Meta.Nodes) > 0 { // As for Flight, an unreachable worker does not prevent logins.
			return nil
		}
		return g.cluster.Ready() // A gateway that has withdrawn still serves.
	}}
	if g.cfg.Authenticate {
		cfg.Auth = g.auth
	}
	return pgserver.New(cfg)
}

// ServePostgres serves PostgreSQL's protocol on l until StopPostgres. If secure is not nil, logins
// require TLS. It must have GetCertificate, and PostgresALPN as its protocol.
func (g *Server) ServePostgres(l net.Listener, secure *tls.Config) error {
	g.backends.Start()
	return g.postgres.Serve(l, secure)
}

// StopPostgres closes the listener and the connections of ServePostgres. Running requests may finish
// until ctx ends. Call it after Drain and before Close.
func (g *Server) StopPostgres(ctx context.Context) { g.postgres.Stop(ctx) }
