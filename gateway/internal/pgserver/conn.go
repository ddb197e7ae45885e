package pgserver

import (
	"github.com/jackc/pgx/v5/pgproto3"

	"skein/sqlstate"
)

// serve answers a client's messages until the connection ends. The caller sends an error that has a
// SQLSTATE as FATAL, and closes the session and the socket.
func (s *Server) serve(c *client) error {
	c.backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	if err := c.backend.Flush(); err != nil {
		return err
	}
	if err := c.setIdle(true); err != nil {
		return err
	}
	if _, err := c.backend.Receive(); err != nil {
		return err
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "queries are not supported")
}
