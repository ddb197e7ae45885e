package pgserver

import (
	"context"
	"crypto/tls"
	"net"

	"skein/gateway/auth"
	"skein/sqlstate"
)

// logIn finds out who a client is.
func (s *Server) logIn(context.Context, net.Conn, string, string, *tls.Certificate) (auth.Identity, error) {
	if s.cfg.Auth == nil {
		return auth.Identity{}, nil
	}
	return auth.Identity{}, sqlstate.New(sqlstate.FeatureNotSupported, "logins with a password are not supported")
}
