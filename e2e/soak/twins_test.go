//go:build linux

package soak

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

const twinKeys, twinTenants = 10_000, 200

// twins are the tables sorted and unsorted, which get the same changes in the same transactions.
type twins struct {
	cluster *cluster
	counter *commitCounter
	writer  *workload
}

// upsertTwin writes a range of keys to the table #.
func upsertTwin(first, last, salt int) string {
	return fmt.Sprintf(`INSERT INTO # SELECT i, (i * 7 + %[3]d) %% %[4]d, (i * 31 + %[3]d) %% 1000, md5((i + %[3]d)::text) FROM generate_series(%[1]d, %[2]d) g (i)
		ON CONFLICT (id) DO UPDATE SET tenant = excluded.tenant, note = excluded.note`, first, last, salt, twinTenants)
}

func createTwins(c *cluster) *twins {
	const columns = "(id int PRIMARY KEY, tenant int, score int, note text)"
	c.exec("CREATE TABLE sorted "+columns+" PARTITION BY HASH (id) WITH (tablets = 2, sort_key = 'tenant, score DESC')", "CREATE TABLE unsorted "+columns)
	for _, table := range []string{"sorted", "unsorted"} {
		c.exec(strings.ReplaceAll(upsertTwin(0, twinKeys-1, 0), "#", table))
	}
	return &twins{cluster: c, counter: newCommitCounter(c, "twins")}
}

func (w *twins) run(l *load) {
	w.writer = &workload{name: "twins", pace: time.Second, dial: w.cluster.gateways[killedGateway].overFlight, step: w.change}
	l.start(w.writer)
}

// change runs a statement on both tables, which must change the same rows.
func (w *twins) change(ctx context.Context, s *session, random *rand.Rand) error {
	first, tenant, salt := random.IntN(twinKeys-100), random.IntN(twinTenants), random.IntN(1000)
	statements := []string{
		upsertTwin(first, first+99, salt),
		fmt.Sprintf("UPDATE # SET score = (score * 13 + %d) %% 1000 WHERE tenant = %d", salt, tenant),
		fmt.Sprintf("UPDATE # SET tenant = %d WHERE id BETWEEN %d AND %d", tenant, first, first+19),
		fmt.Sprintf("DELETE FROM # WHERE tenant = %d AND score < %d", tenant, salt),
	}
	statement := statements[random.IntN(len(statements))] + " RETURNING *"
	return w.counter.transact(ctx, s, "REPEATABLE READ", func() error {
		want, err := s.query(ctx, strings.ReplaceAll(statement, "#", "unsorted"))
		if err != nil {
			return err
		}
		return s.expect(ctx, strings.ReplaceAll(statement, "#", "sorted"), want...)
	})
}

func (w *twins) check() {
	c := w.cluster
	w.counter.check(c)
	rows := c.rows("TABLE unsorted")
	if err := sameRows("the sorted table", rows, c.rows("TABLE sorted")); err != nil {
		c.t.Error(err)
	}
	c.awaitRows("SELECT sorted_fraction > 0 FROM skein.tables WHERE table_name = 'sorted'", "true")
	c.t.Logf("the twins agree in %d rows", len(rows))
}
