package postgres

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
)

func TestSequenceOwnedByView(t *testing.T) {
	t.Parallel()
	conn := connectTo(t, start(t).url())
	mustExec(t, conn, "CREATE VIEW v AS SELECT 1 AS n")
	_, err := query(t, conn, "CREATE SEQUENCE q OWNED BY v.n")
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(err), "0A000", "OWNED BY a column of view public.v"))
}
