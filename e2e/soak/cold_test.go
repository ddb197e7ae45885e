//go:build linux

package soak

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

const (
	// coldTTL lets a row spend at least a minute in the bucket, because a tablet cools its new rows once a minute.
	coldTTL     = 2 * time.Minute
	coldTenants = 100
	// firstColdRows are in the bucket before the load starts. They have the lowest ids.
	firstColdRows = 2400
	coldBatch     = 40
	// clockMargin is more than the distance between the test's clock and the cluster's time.
	clockMargin = time.Second
	// coolsAtLeastEvery leaves room for faults, and for rows that await their compaction.
	coolsAtLeastEvery = 5 * time.Minute
)

// coldRows are the table cold, whose rows move to the bucket and expire, and its twin warm, whose rows do neither.
// Both get the same changes in the same transactions. A row leaves the twin after it has expired in cold.
type coldRows struct {
	cluster      *cluster
	counter      *commitCounter
	nextID       int
	changes      int // those that the writer has begun
	firstObjects int
	reads        *workload // has progress when queries have fetched pages from the bucket
	// These count the first rows that no earlier change had brought back from the bucket.
	updated, deleted, expired int
}

// insertCold writes a range of ids to the table #. The last row has the given time, and the others are older.
func insertCold(first, last int, at time.Time) string {
	return fmt.Sprintf(`INSERT INTO # SELECT i, %s - (%d - i) * interval '%d milliseconds', i %% %d, 0, md5(i::text) || md5((-i)::text)
		FROM generate_series(%d, %[2]d) g (i)`, timeLiteral(at), last, coldTTL.Milliseconds()/firstColdRows, coldTenants, first)
}

func timeLiteral(at time.Time) string {
	return "timestamptz '" + at.UTC().Format("2006-01-02 15:04:05.000000Z") + "'"
}

// expiryBound is a time from which on no row can have expired yet. It does not rely on the clocks of the cluster.
func expiryBound() time.Time { return time.Now().Add(clockMargin - coldTTL) }

func createColdRows(c *cluster) *coldRows {
	const columns = "(id int PRIMARY KEY, at timestamptz, tenant int, updates int, note text)"
	c.exec("CALL skein.set_setting('bucket_sweep_interval', '10s')", "CALL skein.set_setting('bucket_sweep_delay', '20s')",
		"CALL skein.set_setting('bucket_scrub_interval', '5m')")
	c.exec("CREATE TABLE cold "+columns+" WITH (cold_after = '0')", "CREATE TABLE warm "+columns)
	insert := insertCold(0, firstColdRows-1, time.Now())
	c.exec(strings.ReplaceAll(insert, "#", "cold"), strings.ReplaceAll(insert, "#", "warm"), "VACUUM cold")
	c.awaitRows("SELECT cold_bytes > 0 FROM skein.tables WHERE table_name = 'cold'", "true")
	c.exec(fmt.Sprintf("ALTER TABLE cold SET (ttl = '%.0f seconds')", coldTTL.Seconds()))
	return &coldRows{cluster: c, counter: newCommitCounter(c, "cold"), nextID: firstColdRows, firstObjects: len(c.bucket.objects())}
}

func (r *coldRows) run(l *load) {
	steady, killed := r.cluster.gateways[steadyGateway], r.cluster.gateways[killedGateway]
	l.start(&workload{name: "cold writer", pace: 2 * time.Second, dial: steady.overPostgres, step: r.change})
	l.start(&workload{name: "cold reader", pace: 4 * time.Second, dial: killed.overFlight, step: compareWithWarm})
	l.start(&workload{name: "cold expiry", pace: 5 * time.Second, dial: steady.overPostgres, step: r.deleteExpired, slow: true})
	l.start(&workload{name: "bucket", pace: 2 * time.Second, step: r.cluster.bucket.watch, slow: true})
	r.reads = &workload{name: "bucket reads", pace: 4 * time.Second, slow: true, rare: true,
		step: whenRisen(r.cluster.workers, `skein_bucket_cache_requests_total{result="miss"}`)}
	l.start(r.reads)
}

// change inserts rows, and by turns updates or deletes those of a tenant. Both tables must return the same rows.
func (r *coldRows) change(ctx context.Context, s *session, random *rand.Rand) error {
	insert := insertCold(r.nextID, r.nextID+coldBatch-1, time.Now())
	r.nextID += coldBatch
	r.changes++
	statement, count, updatesOfColdRow := "DELETE FROM #", &r.deleted, 0
	if r.changes%2 == 0 {
		statement, count, updatesOfColdRow = "UPDATE # SET updates = updates + 1, note = reverse(note)", &r.updated, 1
	}
	var changed []string
	err := r.counter.transact(ctx, s, "REPEATABLE READ", func() (err error) {
		// The transaction has its snapshot, which therefore has all rows from the bound on.
		statement += fmt.Sprintf(" WHERE tenant = %d AND at >= %s RETURNING *", random.IntN(coldTenants), timeLiteral(expiryBound()))
		if changed, err = s.query(ctx, strings.ReplaceAll(statement, "#", "warm")); err != nil {
			return err
		}
		if err := s.expect(ctx, strings.ReplaceAll(statement, "#", "cold"), changed...); err != nil {
			return err
		}
		return s.exec(ctx, strings.ReplaceAll(insert, "#", "warm"), strings.ReplaceAll(insert, "#", "cold"))
	})
	if err == nil {
		*count += countFirstRows(changed, updatesOfColdRow)
	}
	return err
}

// countFirstRows counts the rows that were in the bucket at the start, and have had a number of updates.
func countFirstRows(rows []string, updates int) (count int) {
	for _, row := range rows {
		var id int
		fields := strings.Split(row, ",")
		_, err := fmt.Sscan(fields[0], &id)
		if err == nil && id < firstColdRows && fields[3] == fmt.Sprint(updates) {
			count++
		}
	}
	return count
}

// compareWithWarm requires that the tables differ only in rows that are old enough to have expired.
func compareWithWarm(ctx context.Context, s *session, _ *rand.Rand) error {
	rows, err := s.query(ctx, `SELECT (SELECT count(*) FROM (TABLE cold EXCEPT ALL TABLE warm) d),
		(SELECT coalesce(epoch_us(max(at)), 0) FROM (TABLE warm EXCEPT ALL TABLE cold) d)`)
	if err != nil {
		return err
	}
	var extra, newestMissing int64
	if _, err := fmt.Sscanf(strings.Join(rows, "\n"), "%d,%d", &extra, &newestMissing); err != nil {
		return err
	}
	if extra > 0 {
		return fmt.Errorf("the cold table has %d rows that its twin lacks", extra)
	}
	if at := time.UnixMicro(newestMissing); !at.Before(expiryBound()) {
		return fmt.Errorf("the cold table lacks a row that is only %s old", time.Since(at))
	}
	return nil
}

// deleteExpired bounds the twin. It has progress when rows of the cold table have expired.
func (r *coldRows) deleteExpired(ctx context.Context, s *session, _ *rand.Rand) error {
	rows, err := s.query(ctx, "DELETE FROM warm WHERE at < "+timeLiteral(expiryBound())+" AND id NOT IN (SELECT id FROM cold) RETURNING *")
	if err == nil && len(rows) == 0 {
		return errIdle
	}
	r.expired += countFirstRows(rows, 0)
	return err
}

// check ends the expiry, and compares the tables. It also fails the test if the load has missed the bucket.
func (r *coldRows) check(duration time.Duration) {
	c := r.cluster
	r.counter.check(c)
	c.exec("ALTER TABLE cold RESET (ttl)")
	c.exec("DELETE FROM warm WHERE at < " + timeLiteral(expiryBound()) + " AND id NOT IN (SELECT id FROM cold)")
	rows := c.rows("TABLE warm")
	if err := sameRows("the cold table", rows, c.rows("TABLE cold")); err != nil {
		c.t.Error(err)
	}
	c.awaitRows("SELECT name, status FROM skein.health WHERE name LIKE 'bucket%'", "bucket,ok", "bucket_objects,ok", "bucket_sweep,ok")

	uploaded, swept := len(c.bucket.seen)-r.firstObjects, len(c.bucket.seen)-len(c.bucket.objects())
	c.t.Logf("the cold table agrees in %d rows; %d objects were uploaded under load, and about %d swept; of the first rows, %d were updated, %d deleted and %d expired",
		len(rows), uploaded, max(swept, 0), r.updated, r.deleted, r.expired)
	if least := max(1, int(duration/coolsAtLeastEvery)); uploaded < least {
		c.t.Errorf("rows have cooled %d times under load, want at least %d", uploaded, least)
	}
	if r.reads.progress.Load() == 0 {
		c.t.Error("no query has read cold rows from the bucket")
	}
	if min(r.updated, r.deleted, r.expired) == 0 {
		c.t.Error("the load must update, delete and expire cold rows")
	}
}
