package sorting

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
)

// session is a connection by PostgreSQL's protocol.
type session struct {
	t    *testing.T
	conn *pgconn.PgConn
}

func connect(t *testing.T, address string) *session {
	t.Helper()
	conn, err := pgconn.Connect(harness.Context(t), "postgres://postgres@"+address+"/skein?sslmode=disable")
	harness.NoError(t, err)
	s := &session{t, conn}
	t.Cleanup(s.close)
	return s
}

func (s *session) close() { _ = s.conn.Close(context.Background()) }

// run returns the rows of some statements, one on each line, and the tags of those that are no queries.
func (s *session) run(sql string) (string, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*harness.Timeout)
	defer cancel()
	results, err := s.conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		return "", fmt.Errorf("%s: %w", sql, err)
	}
	var lines []string
	for _, r := range results {
		for _, row := range r.Rows {
			lines = append(lines, string(bytes.Join(row, []byte("|"))))
		}
		if !r.CommandTag.Select() {
			lines = append(lines, r.CommandTag.String())
		}
	}
	return strings.Join(lines, "\n"), nil
}

func (s *session) must(sql string) string {
	s.t.Helper()
	s.t.Log(sql)
	out, err := s.run(sql)
	harness.NoError(s.t, err)
	return out
}

func (s *session) expect(sql, want string) {
	s.t.Helper()
	if got := s.must(sql); got != want {
		s.t.Fatalf("%s\ngot:\n%.2000s\nwant:\n%.2000s", sql, got, want)
	}
}

func (s *session) await(sql, want string) {
	s.t.Helper()
	harness.Eventually(s.t, sql, func(context.Context) error {
		got, err := s.run(sql)
		if err == nil && got != want {
			err = fmt.Errorf("got %q, want %q", got, want)
		}
		return err
	})
}

func (s *session) refused(sql, code string) {
	s.t.Helper()
	_, err := s.run(sql)
	if failure, ok := errors.AsType[*pgconn.PgError](err); !ok || failure.Code != code {
		s.t.Fatalf("%s: got %v, want %s", sql, err, code)
	}
}

// in replaces the schema @ of a statement.
func in(schema, sql string) string { return strings.ReplaceAll(sql, "@.", schema+".") }

// both runs a statement in both schemas, and returns its result, which must be the same.
func (s *session) both(sql string) string {
	s.t.Helper()
	want, err := s.run(in("plain", sql))
	harness.NoError(s.t, err)
	s.expect(in("sorted", sql), want)
	return want
}
