package archive

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
)

// writer is a session whose statements may be refused, or be cut off by a crash.
type writer struct {
	t    *testing.T
	send func(ctx context.Context, statement string) error
}

func flightWriter(t *testing.T, address string) writer {
	c := harness.Dial(t, address)
	return newWriter(t, func(ctx context.Context, statement string) error {
		_, err := c.Exec(ctx, statement)
		return err
	})
}

// postgresWriter can also define schemas, sequences and roles in a transaction.
func postgresWriter(t *testing.T, address string) writer {
	c, err := pgconn.Connect(harness.Context(t), "postgresql://skein@"+address+"/skein?sslmode=disable")
	harness.NoError(t, err)
	t.Cleanup(func() { _ = c.Close(context.Background()) }) // the server may be gone by then
	return newWriter(t, func(ctx context.Context, statement string) error { return c.Exec(ctx, statement).Close() })
}

func newWriter(t *testing.T, send func(context.Context, string) error) writer {
	// The locks of a killed gateway last for many seconds.
	harness.Eventually(t, "starting a session", func(ctx context.Context) error { return send(ctx, "SET lock_timeout = '500ms'") })
	return writer{t, send}
}

// try returns "ok", the SQLSTATE of a refusal, or "lost". An internal error fails the test.
func (w writer) try(statement string) string {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Timeout)
	defer cancel()
	err := w.send(ctx, statement)
	code := harness.SQLState(err)
	switch {
	case err == nil:
		return "ok"
	case strings.HasPrefix(code, "XX") || ctx.Err() != nil:
		w.t.Errorf("%s: %v", statement, err)
	case code == "":
		return "lost"
	}
	return code
}

// transaction skips the statements that are refused, and ends with COMMIT or ROLLBACK. It returns the outcomes.
func (w writer) transaction(statements []string, end string) (outcomes []string) {
	if outcome := w.try("BEGIN"); outcome != "ok" {
		return []string{outcome}
	}
	for _, statement := range statements {
		if w.try("SAVEPOINT s") != "ok" {
			end = "ROLLBACK"
			break
		}
		outcome := w.try(statement)
		if outcomes = append(outcomes, outcome); outcome != "ok" {
			w.try("ROLLBACK TO s")
		}
	}
	return append(outcomes, end, w.try(end))
}
