package e2e

import "testing"

// TestDeltaTimesOnS3 checks that the store's times reach the log. The tests in e2e/lake cover the rest.
func TestDeltaTimesOnS3(t *testing.T) {
	t.Parallel()
	d := startDeltaOnS3(t)
	d.addFiles(1, "SELECT generate_series(1, 2) n")
	d.expect("SELECT version FROM delta_snapshots('t') WHERE timestamp > '2020-01-01' ORDER BY timestamp", "0 1")
	d.expect("SELECT count(*) FROM read_delta('t') AS OF SYSTEM TIME now()", "2")
	d.fails("FROM read_delta('t') AS OF SYSTEM TIME '2020-01-01'", "55000", "next time available")
}
