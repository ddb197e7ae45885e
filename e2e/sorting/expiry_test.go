package sorting

import (
	"fmt"
	"testing"
)

// Each row is half a day away from expiring under any of the ttls.
func TestExpiry(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createTables()
		db.both("ALTER TABLE @.events SET (ttl = '31 days'); ALTER TABLE @.log SET (ttl = '31 days')")
		now, count := db.must("SELECT quote_literal(now())"), 4*db.batch
		age := fmt.Sprintf("CASE WHEN id %% 97 = 0 THEN NULL WHEN id %% 50 = 0 THEN 28 ELSE 29 - id * 30 / %d END", count) // Some rows are late.
		for first := 0; first < count; first += db.batch {
			aged := fmt.Sprintf("SELECT id, serial, tenant, %s::timestamptz - (%s * 24 + 12) * interval '1 hour', tag, n, doc FROM (%s) r",
				now, age, rows(first, db.batch))
			db.both("INSERT INTO @.events " + aged + "; INSERT INTO @.log " + aged)
		}
		for _, days := range []int{25, 3} {
			db.sort()
			db.awaitSorted()
			kept := db.both(digests(fmt.Sprintf(" WHERE ts IS NULL OR ts > now() - interval '%d days'", days)))
			db.must(fmt.Sprintf("ALTER TABLE sorted.events SET (ttl = '%d days'); ALTER TABLE sorted.log SET (ttl = '%[1]d days')", days))
			db.await(in("sorted", digests("")), kept)
		}
		db.checkReplicas()
	})
}
