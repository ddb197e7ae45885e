//go:build linux

package soak

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// errConnection marks a failed call that has no SQLSTATE.
var errConnection = errors.New("the connection has failed")

// connection runs statements in one protocol, and returns each row as its values between commas.
type connection interface {
	query(ctx context.Context, statement string) ([]string, error)
	close()
}

type flightConnection struct{ *client.Client }

func (c flightConnection) query(ctx context.Context, statement string) ([]string, error) {
	return harness.Query(ctx, c.Client, statement)
}

func (c flightConnection) close() {
	c.EndSession()
	_ = c.Close() // The gateway may be gone.
}

type postgresConnection struct{ *pgconn.PgConn }

func (c postgresConnection) query(ctx context.Context, statement string) (rows []string, _ error) {
	result := c.ExecParams(ctx, statement, nil, nil, nil, nil).Read()
	for _, row := range result.Rows {
		rows = append(rows, string(bytes.Join(row, []byte(","))))
	}
	return rows, result.Err
}

func (c postgresConnection) close() { _ = c.Close(context.Background()) } // The gateway may be gone.

// dialer opens a connection.
type dialer func(context.Context) (connection, error)

func (g gateway) overFlight(context.Context) (connection, error) {
	c, err := client.Dial(g.flight)
	return flightConnection{c}, err
}

func (g gateway) overPostgres(ctx context.Context) (connection, error) {
	return postgresAt("postgres://skein@" + g.postgres + "/skein?sslmode=disable")(ctx)
}

func postgresAt(url string) dialer {
	return func(ctx context.Context) (connection, error) {
		c, err := pgconn.Connect(ctx, url)
		return postgresConnection{c}, err
	}
}

// session connects when it is first used, and again after close. It belongs to one goroutine.
type session struct {
	dial       dialer
	connection connection // or nil
}

func (s *session) query(ctx context.Context, statement string) (rows []string, err error) {
	if s.connection == nil {
		var opened connection
		if opened, err = s.dial(ctx); err == nil {
			s.connection = opened
		}
	}
	if err == nil {
		rows, err = s.connection.query(ctx, statement)
	}
	if err == nil {
		return rows, nil
	}
	if harness.SQLState(err) == "" {
		err = errors.Join(errConnection, err)
	}
	return nil, fmt.Errorf("%.300s: %w", statement, err)
}

// exec runs statements until one fails.
func (s *session) exec(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if _, err := s.query(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// expect checks the rows of a query, in any order.
func (s *session) expect(ctx context.Context, query string, want ...string) error {
	got, err := s.query(ctx, query)
	if err != nil {
		return err
	}
	return sameRows(query, want, got)
}

// close also rolls back an open transaction.
func (s *session) close() {
	if s.connection != nil {
		s.connection.close()
		s.connection = nil
	}
}
