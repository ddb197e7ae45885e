package e2e

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/base/parallel"
	"skein/internal/cli/client"
)

// Sessions upsert the same new keys at once. None may fail, and no increment may be lost.
func TestConcurrentBulkUpserts(t *testing.T) {
	t.Parallel()
	const sessions, rounds, keys = 3, 4, 300
	dev := harness.StartDev(t, ":memory:")
	var clients []*client.Client
	for range sessions {
		clients = append(clients, harness.Dial(t, dev.Flight))
	}
	for _, arbiter := range []string{"PRIMARY KEY", "UNIQUE"} {
		harness.MustCreate(t, clients[0], "CREATE TABLE counts (k text "+arbiter+", n int)")
		for round := range rounds {
			upsert := fmt.Sprintf(`INSERT INTO counts SELECT '%d-' || i, 1 FROM generate_series(1, %d) g(i)
				ON CONFLICT (k) DO UPDATE SET n = counts.n + excluded.n`, round, keys)
			harness.NoError(t, parallel.Each(sessions, sessions, func(i int) error {
				_, err := clients[i].Exec(harness.Context(t), upsert)
				return err
			}))
		}
		harness.ExpectRows(t, clients[0], "SELECT count(*) FROM counts", fmt.Sprint(rounds*keys))
		harness.ExpectRows(t, clients[0], "SELECT DISTINCT n FROM counts", fmt.Sprint(sessions))
		harness.MustExec(t, clients[0], "DROP TABLE counts")
	}
}
