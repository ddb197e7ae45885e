package postgres

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
)

func TestStartup(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.connect(t)
	_, err := pgconn.Connect(harness.Context(t), s.url("dbname=shop"))
	if sent := expectCode(t, err, "3D000"); !strings.Contains(sent.Hint, "skein") {
		t.Errorf("the hint is %q", sent.Hint)
	}
	s.Stop()
}
