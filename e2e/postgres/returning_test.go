package postgres

import (
	"testing"
	"time"

	"skein/e2e/internal/harness"
)

func TestWriteWhoseRowsCannotBeSentIsUndone(t *testing.T) {
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE events (at timestamp(9))")
	var at time.Time
	expectCode(t, conn.QueryRow(harness.Context(t), "INSERT INTO events VALUES ('2024-01-01 00:00:00.000000001') RETURNING at").Scan(&at), "22008")
	harness.NoError(t, conn.QueryRow(harness.Context(t), "INSERT INTO events VALUES ('2024-01-02') RETURNING at").Scan(&at))
	expectRows(t, conn, "SELECT at FROM events", "2024-01-02 00:00:00")
}
