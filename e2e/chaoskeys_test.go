package e2e

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/isolation"
	"skein/internal/cli/client"
)

// keyWorkload adds and removes a few parents and their children. No snapshot may have a duplicate
// of the parents' unique key, or a child without a parent.
type keyWorkload struct {
	wrong atomic.Pointer[error] // an anomaly that a client has seen
}

const workloadKeys = 8

func (*keyWorkload) tables() []string { return []string{"owners", "pets", "debts"} }

// The partition columns are not the keys, so rows with one key are in different tablets.
func (*keyWorkload) create(t *testing.T, c *client.Client) {
	for _, table := range []string{
		"owners (k BIGINT UNIQUE, id BIGINT)",
		"pets (k BIGINT REFERENCES owners (k) ON DELETE CASCADE ON UPDATE CASCADE, id BIGINT)",
		"debts (k BIGINT REFERENCES owners (k), id BIGINT)",
	} {
		harness.MustCreate(t, c, "CREATE TABLE "+table+" PARTITION BY RANGE (id) WITH (splits = '4', replicas = 3)")
	}
}

// keyStatements take a key and another number. Outside a transaction, INSERT ... SELECT takes no locks.
var keyStatements = []string{
	"INSERT INTO owners VALUES (%d, %d)",
	"INSERT INTO owners SELECT %d, i FROM generate_series(%[2]d, %[2]d) g (i)",
	"UPDATE owners SET id = %[2]d WHERE k = %[1]d",
	"UPDATE owners SET k = %[2]d WHERE k = %[1]d",
	"DELETE FROM owners WHERE k = %d AND id >= %d - 8",
	"INSERT INTO pets VALUES (%d, %d)",
	"INSERT INTO pets SELECT %d, i FROM generate_series(%[2]d, %[2]d) g (i)",
	"INSERT INTO debts SELECT %d, i FROM generate_series(%[2]d, %[2]d) g (i)",
	"DELETE FROM debts WHERE k IN (%d, %d)",
}

const keyAudit = `SELECT 'duplicate', k FROM owners GROUP BY k HAVING count(*) > 1
	UNION ALL SELECT 'orphan', k FROM (SELECT k FROM pets UNION ALL SELECT k FROM debts) c WHERE k NOT IN (SELECT k FROM owners)`

func (w *keyWorkload) step(s *txnSession) isolation.Outcome {
	write := func() error {
		_, err := s.run(fmt.Sprintf(keyStatements[s.random.IntN(len(keyStatements))], s.random.IntN(workloadKeys), s.random.IntN(workloadKeys)))
		return err
	}
	switch s.random.IntN(4) {
	case 0:
		rows, err := s.run(keyAudit)
		if len(rows) > 0 {
			w.wrong.Store(new(garbage("an audit", rows)))
		}
		return outcomeOf(err)
	case 1:
		return s.transact("BEGIN", func() error {
			if err := write(); err != nil && !s.survives(err) {
				return err
			}
			return write()
		})
	}
	return outcomeOf(write())
}

func (w *keyWorkload) check(ctx context.Context, c *client.Client) error {
	if wrong := w.wrong.Load(); wrong != nil {
		return *wrong
	}
	rows, err := harness.Query(ctx, c, keyAudit)
	if len(rows) > 0 {
		return garbage("the last audit", rows)
	}
	return err
}
