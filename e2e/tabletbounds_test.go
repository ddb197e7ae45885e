package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

var (
	boundsSeed   = flag.Uint64("bounds.seed", 1, "the seed of the writes in TestTabletBounds")
	boundsWrites = flag.Int("bounds.writes", 40, "the writes of each of its sessions")
)

// wholeTablets is for a session that counts tablets. Replicas that share one would each count it.
const wholeTablets = "SET disabled_rules = 'share_scans'"

// boundsRig is a database whose tablets get bounds at once.
type boundsRig struct {
	*testing.T
	gateways []string // PostgreSQL addresses
	workers  []string // HTTP addresses
	restart  func()
}

func TestTabletBounds(t *testing.T) {
	harness.ShrinkThresholds(t)
	data, postgres := t.TempDir(), harness.FreePorts(t, 1)
	server := harness.StartDev(t, data, "--postgres", postgres[0])
	r := &boundsRig{T: t, gateways: []string{postgres[0], postgres[0]}, workers: []string{server.HTTP}}
	r.restart = func() {
		server.Kill()
		server = harness.StartDev(t, data, "--postgres", postgres[0])
		r.workers[0] = server.HTTP
	}
	r.run()
}

func TestTabletBoundsInACluster(t *testing.T) {
	testtier.Long(t)
	harness.ShrinkThresholds(t)
	c, postgres := harness.PlanCluster(t, harness.FreeNodePorts(t, 3), 2), harness.FreePorts(t, 2)
	for i := range postgres {
		c.GatewayArgs[i] = append(c.GatewayArgs[i], "--postgres", postgres[i])
	}
	start := func() {
		c.StartAll()
		c.AwaitAll()
	}
	start()
	(&boundsRig{t, postgres, c.Healths[:3], func() {
		c.StopAll()
		start()
	}}).run()
}

func (r *boundsRig) run() {
	for _, part := range []struct {
		name string
		test func(boundsRig)
	}{
		{"filters", boundsRig.filters},
		{"history", boundsRig.history},
		{"widening", boundsRig.widening},
		{"constraints", boundsRig.constraints},
		{"keyed", func(r boundsRig) { r.concurrentWrites("keyed") }},
		{"keyless", func(r boundsRig) { r.concurrentWrites("keyless") }},
	} {
		r.Run(part.name, func(t *testing.T) { part.test(boundsRig{t, r.gateways, r.workers, nil}) })
	}
	r.connect(0).create("kept", "keyed")
	r.restart()
	s := r.connect(0)
	s.must(wholeTablets)
	s.awaitOpened(1, "SELECT count(*) FROM kept WHERE at >= 7000000")
	s.must("UPDATE kept SET at = 9000000 WHERE id = 1")
	r.connect(1).expect("1", "SELECT id FROM kept WHERE at >= 8000000")
}

type boundsSession struct {
	boundsRig
	conn *pgconn.PgConn
}

func (r boundsRig) connect(gateway int) boundsSession {
	conn, err := pgconn.Connect(harness.Context(r.T), "postgresql://skein@"+r.gateways[gateway]+"/skein?sslmode=disable&timezone=UTC")
	harness.NoError(r.T, err)
	r.Cleanup(func() { _ = conn.Close(context.Background()) })
	return boundsSession{r, conn}
}

// query returns the values of all rows, joined by spaces.
func (s boundsSession) query(statement string, parameters ...string) (string, error) {
	ctx, cancel := context.WithTimeout(s.Context(), harness.Timeout)
	defer cancel()
	var arguments [][]byte
	for _, p := range parameters {
		arguments = append(arguments, []byte(p))
	}
	result := s.conn.ExecParams(ctx, statement, arguments, nil, nil, nil).Read()
	var values []string
	for _, row := range result.Rows {
		for _, value := range row {
			values = append(values, string(value))
		}
	}
	if result.Err != nil {
		return "", fmt.Errorf("%s: %w", statement, result.Err)
	}
	return strings.Join(values, " "), nil
}

func (s boundsSession) must(statement string, parameters ...string) string {
	s.Helper()
	got, err := s.query(statement, parameters...)
	harness.NoError(s.T, err)
	return got
}

func (s boundsSession) expect(want, statement string, parameters ...string) {
	s.Helper()
	if got := s.must(statement, parameters...); got != want {
		s.Errorf("%s %v: got %q, want %q", statement, parameters, got, want)
	}
}

// opened runs a statement, and returns how many tablets the workers have scanned for it.
func (s boundsSession) opened(statement string, parameters ...string) int {
	total := func() (n float64) {
		for _, address := range s.workers {
			n += sampleOf(s.T, address, "skein_worker_scanned_tablets_total")
		}
		return n
	}
	before := total()
	s.must(statement, parameters...)
	return int(total() - before)
}

func (s boundsSession) awaitOpened(most int, statement string, parameters ...string) {
	s.Helper()
	harness.Eventually(s.T, "tablets are skipped", func(context.Context) error {
		if n := s.opened(statement, parameters...); n == 0 || n > most {
			return fmt.Errorf("%s has opened %d tablets, want 1 to %d", statement, n, most)
		}
		return nil
	})
}

// create makes a table of 8 tablets with 100 rows each. In the nth, at begins with n millions.
func (s boundsSession) create(table, kind string) {
	const rows = "SELECT i, i / 100 * 1000000 + i % 100, 0 FROM range(800) r(i)"
	if kind == "keyed" {
		s.must("CREATE TABLE " + table + " (id int PRIMARY KEY, at bigint, n int) PARTITION BY RANGE (id) " +
			"WITH (auto_split = off, splits = '100, 200, 300, 400, 500, 600, 700')")
		s.must("INSERT INTO " + table + " " + rows)
	} else {
		s.must("CREATE TABLE " + table + " (id int, at bigint, n int) WITH (auto_split = off)")
		s.must("INSERT INTO " + table + " " + rows + " ORDER BY 1")
		s.splitInEight(table)
	}
	s.must(wholeTablets)
	s.awaitOpened(1, "SELECT count(*) FROM "+table+" WHERE at >= 7000000")
}

func (s boundsSession) tablets(table string) []string {
	list, _ := s.query("SELECT tablet_id FROM skein.tablets WHERE table_name = $1 ORDER BY key_low NULLS FIRST", table)
	return strings.Fields(list)
}

func (s boundsSession) splitInEight(table string) {
	for range 3 {
		var splits sync.WaitGroup
		for _, id := range s.tablets(table) {
			own := s.connect(0)
			splits.Go(func() {
				if _, err := own.query("CALL skein.split_tablet(" + id + ")"); err != nil {
					s.Error(err)
				}
			})
		}
		splits.Wait()
	}
}

// filters checks that each kind of filter and statement skips tablets, and returns the rows of a table with one tablet.
func (r boundsRig) filters() {
	s := r.connect(0)
	s.must(wholeTablets)
	s.must(`CREATE TABLE whole WITH (auto_split = off) AS SELECT i AS id, now() - (800 - i) * interval '1 hour' AS ts,
		lpad(i::text, 3, '0') || repeat('x', 40) AS s, CASE WHEN i % 7 > 0 THEN (i * 0.5)::decimal(10, 1) END AS d, i % 10 AS n
		FROM range(800) r(i) ORDER BY 1`)
	s.must("CREATE TABLE few WITH (auto_split = off) AS SELECT i AS n FROM range(10) r(i)")
	s.must("CREATE TABLE events (LIKE whole) WITH (auto_split = off)")
	s.must("INSERT INTO events SELECT * FROM whole ORDER BY id")
	s.splitInEight("events")
	s.must("ALTER TABLE events SET (sort_key = 'n, ts')")
	day := s.must("SELECT ts::date FROM whole WHERE id = 450")
	for _, tc := range []struct {
		most       int
		filter     string
		parameters []string
	}{
		{1, "ts > now() - interval '50 hours 30 minutes'", nil},
		{1, "ts::date = '" + day + "'", nil},
		{1, "date_trunc('day', ts) = $1", []string{day}},
		{1, "id = $1", []string{"99"}},
		{1, "id = $1", []string{"100"}},
		{2, "id BETWEEN $1 AND $2", []string{"199", "200"}},
		{1, "id < 100", nil},
		{2, "id <= 100", nil},
		{1, "id > 699", nil},
		{2, "id >= 699", nil},
		{1, "id > 5000000000", nil},
		{3, "id IN (1, 350, 799, NULL)", nil},
		{2, "(id < 5 OR s >= '795') AND n <> 3", nil},
		{1, "s LIKE '42%'", nil},
		{1, "s = '499' || repeat('x', 40)", nil},
		{1, "d >= 351", nil},
		{8, "d IS NULL", nil},
		{8, "coalesce(d, 1000) > 900", nil},
		{8, "id < 5 OR n = 1", nil},
	} {
		const query = "SELECT count(*), sum(id) FROM %s WHERE %s"
		s.awaitOpened(tc.most, fmt.Sprintf(query, "events", tc.filter), tc.parameters...)
		s.expect(s.must(fmt.Sprintf(query, "whole", tc.filter), tc.parameters...), fmt.Sprintf(query, "events", tc.filter), tc.parameters...)
	}
	s.awaitOpened(2, "SELECT count(*) FROM events JOIN few USING (n) WHERE id >= $1", "750")
	s.awaitOpened(2, "INSERT INTO whole SELECT * FROM events WHERE id = 5")
	s.awaitOpened(1, "DELETE FROM events WHERE id = 250")
	s.awaitOpened(1, "UPDATE events SET n = 77 WHERE id = 350")
	s.expect("350", "SELECT id FROM events WHERE n = 77 AND id BETWEEN 200 AND 400")

	s.must("ALTER TABLE events ADD late int DEFAULT 5")
	s.must("INSERT INTO events (id, late) VALUES (800, 6)")
	s.expect("799", "SELECT count(*) FROM events WHERE late = 5")
	s.must("SET disabled_rules = 'share_scans, prune_tablets'")
	if n := s.opened("SELECT count(*) FROM events WHERE id = 5"); n != 8 {
		s.Errorf("%d tablets were opened without the rule", n)
	}
}

// history reads rows that were deleted before their tablet got its bounds.
func (r boundsRig) history() {
	s, old := r.connect(0), r.connect(1)
	s.create("past", "keyed")
	s.must("UPDATE past SET at = 1500000 WHERE id = 101")
	old.must("BEGIN ISOLATION LEVEL REPEATABLE READ")
	old.expect("800", "SELECT count(*) FROM past")
	then := s.must("SELECT now()")
	s.must("DELETE FROM past WHERE id = 101")
	s.must("UPDATE past SET at = 999999 WHERE id = 102") // It lifts any bounds that have the deleted value.
	s.must("UPDATE past SET n = 1 WHERE id = 799")
	s.awaitOpened(1, "SELECT id FROM past WHERE at = 1500000 OR at = 7000000")
	old.expect("101", "SELECT id FROM past WHERE at = 1500000")
	s.expect("101", "SELECT id FROM past AS OF SYSTEM TIME '"+then+"' WHERE at = 1500000")
	s.expect("101", "SELECT id FROM changes('past', '"+then+"') WHERE at = 1500000")
	s.awaitOpened(2, "SELECT id FROM past AS OF SYSTEM TIME '"+then+"' WHERE at >= 7000000")
}

// widening changes the types of columns with bounds. The wider decimal of long has longer keys.
func (r boundsRig) widening() {
	s, other := r.connect(0), r.connect(1)
	s.must(wholeTablets)
	s.must("CREATE TABLE wide (id int PRIMARY KEY, n int, short decimal(6, 1), long decimal(6, 1)) PARTITION BY RANGE (id) " +
		"WITH (auto_split = off, splits = '100, 200, 300, 400, 500, 600, 700')")
	s.must("INSERT INTO wide SELECT i, i - 400, i - 400, i - 400 FROM range(800) r(i)")
	columns := []string{"n", "short", "long"}
	skips := func(table string) {
		for _, column := range columns {
			for filter, want := range map[string]string{"%s = -250": "150", "%s IN (7, 5000)": "407", "%[1]s > 98 AND %[1]s < 100": "499", "%s + 1 = -199": "200"} {
				query := "SELECT id FROM " + table + " WHERE " + fmt.Sprintf(filter, column)
				s.awaitOpened(3, query)
				s.expect(want, query)
			}
		}
	}
	skips("wide")
	narrow := "wide AS OF SYSTEM TIME '" + s.must("SELECT now()") + "'"
	s.must("ALTER TABLE wide ALTER n TYPE bigint, ALTER short TYPE decimal(18, 1), ALTER long TYPE decimal(30, 1)")
	skips("wide")

	// One row stays within its bounds. The others leave them for values that the old types lack.
	s.must("UPDATE wide SET n = -260, short = -260, long = -260 WHERE id = 160")
	s.must("UPDATE wide SET n = 4294967303 WHERE id = 10")
	s.must("UPDATE wide SET short = -4294967303 WHERE id = 310")
	s.must("UPDATE wide SET long = 18446744073709551623 WHERE id = 610")
	changed := func() {
		other.expect("140 160", "SELECT id FROM wide WHERE long = -260 ORDER BY 1")
		other.expect("10", "SELECT id FROM wide WHERE n > 4000000000")
		other.expect("310", "SELECT id FROM wide WHERE short < -4000000000")
		other.expect("610", "SELECT id FROM wide WHERE long = 18446744073709551623")
		other.expect("611", "SELECT id FROM wide WHERE long = 211")
		other.expect("610", "SELECT id FROM "+narrow+" WHERE long = 210")
	}
	changed()
	s.must("UPDATE wide SET n = n WHERE id = 799")
	s.awaitOpened(2, "SELECT id FROM wide WHERE long = -100") // Tablets with segments of both widths have bounds again.
	changed()
}

// constraints validates a column with bounds against rows that are not committed yet.
func (r boundsRig) constraints() {
	s := r.connect(0)
	s.create("checked", "keyed")
	s.must("ALTER TABLE checked ADD UNIQUE (at)")
	s.awaitOpened(1, "SELECT count(*) FROM checked WHERE at >= 7000000")
	for _, update := range []string{"at = 1000005 WHERE id = 300", "at = 555 WHERE id IN (100, 200)"} {
		_, err := s.query("UPDATE checked SET " + update)
		if failure, ok := errors.AsType[*pgconn.PgError](err); !ok || failure.Code != "23505" {
			s.Errorf("%s: %v", update, err)
		}
	}
	s.must("UPDATE checked SET at = 555 WHERE id = 400")
}

var plannedTablets = regexp.MustCompile(`TabletScan of tablets? ([0-9 ]+)`)

// planned returns how many tablets the plan of a filter has.
func (s boundsSession) planned(table, filter string) (n int) {
	plan, _ := s.query("EXPLAIN (VERBOSE) SELECT id FROM " + table + " WHERE " + filter)
	for _, list := range plannedTablets.FindAllStringSubmatch(plan, -1) {
		n += len(strings.Fields(list[1]))
	}
	return n
}

// concurrentWrites puts ever greater values into tablets with bounds, while tablets split, merge and change their leaders.
// Another gateway must find each acknowledged value. A reader checks at one snapshot that skipping loses no row.
func (r boundsRig) concurrentWrites(kind string) {
	const writers = 2
	s := r.connect(0)
	s.create(kind, kind)
	var writing, others sync.WaitGroup
	var done atomic.Bool
	var outside atomic.Int64   // the writes that were outside the bounds of their tablet
	var latest [8]atomic.Int64 // the last acknowledged value of each range of at, less its start
	for w := range writers {
		own, other, rng := r.connect(w), r.connect(1-w), rand.New(rand.NewPCG(*boundsSeed, uint64(w)))
		own.must(wholeTablets)
		writing.Go(func() {
			for step := 1; step <= *boundsWrites && !r.Failed(); step++ {
				part := rng.IntN(4)*writers + w
				start := part * 1000000
				value := start + 100 + step
				skips := own.planned(kind, fmt.Sprint("at = ", value)) < own.planned(kind, fmt.Sprintf("at BETWEEN %d AND %d", start, value))
				err := own.writeValue(rng, kind, part*100+rng.IntN(100), value)
				if failure, ok := errors.AsType[*pgconn.PgError](err); ok && (failure.Code == "40001" || failure.Code == "40P01") {
					_, _ = own.query("ROLLBACK")
					continue
				}
				found, failure := other.query("SELECT count(*) FROM "+kind+" WHERE at = $1", fmt.Sprint(value))
				if err = errors.Join(err, failure); err != nil || found != "1" {
					r.Errorf("seed %d: the value %d is in %s rows: %v", *boundsSeed, value, found, err)
				}
				if latest[part].Store(int64(100 + step)); skips {
					outside.Add(1)
				}
			}
		})
	}
	reader := r.connect(1)
	others.Go(func() {
		for part := 0; !done.Load(); part = (part + 1) % len(latest) {
			filter := fmt.Sprintf("at > %d AND at < %d", int64(part*1000000)+max(latest[part].Load(), 100), (part+1)*1000000)
			lost, err := reader.query(fmt.Sprintf("SELECT (SELECT count(*) FILTER (WHERE %s) FROM %s) - (SELECT count(*) FROM %[2]s WHERE %[1]s)", filter, kind))
			if err != nil || lost != "0" {
				r.Errorf("seed %d: %s has lost %s rows: %v", *boundsSeed, filter, lost, err)
				return
			}
		}
	})
	others.Go(func() { s.reshape(kind, &done) })
	writing.Wait()
	done.Store(true)
	others.Wait()
	if r.Logf("%d writes were outside bounds", outside.Load()); outside.Load() == 0 {
		r.Error("no write has met bounds")
	}
}

// writeValue gives one row a value of at, in a random way.
func (s boundsSession) writeValue(rng *rand.Rand, table string, id, value int) error {
	update := fmt.Sprintf("UPDATE %s SET at = %d WHERE id = %d", table, value, id)
	find := fmt.Sprintf("SELECT id FROM %s WHERE at = %d", table, value)
	ways := [][]string{
		{update},
		{"BEGIN", update, find, "COMMIT"},
		{"BEGIN", update, fmt.Sprintf("UPDATE %s SET n = n + 1 WHERE id = %d", table, (id+200)%800), "COMMIT"}, // in two phases
		{fmt.Sprintf("MERGE INTO %s t USING (VALUES (%d)) v (id) ON t.id = v.id WHEN MATCHED THEN UPDATE SET at = %d", table, id, value)},
	}
	if table == "keyed" {
		insert := fmt.Sprintf("INSERT INTO keyed VALUES (%d, %d, 0)", id, value)
		ways = append(ways, []string{insert + " ON CONFLICT (id) DO UPDATE SET at = excluded.at"},
			[]string{"BEGIN", fmt.Sprint("DELETE FROM keyed WHERE id = ", id), insert, find, "COMMIT"})
	}
	for _, statement := range ways[rng.IntN(len(ways))] {
		got, err := s.query(statement)
		if err != nil {
			return err
		}
		if statement == find && got != fmt.Sprint(id) {
			return fmt.Errorf("the transaction finds its own row %d as %q", id, got)
		}
	}
	return nil
}

// reshape splits tablets, merges the halves, and moves leaders. The cluster may refuse any of that.
func (s boundsSession) reshape(table string, done *atomic.Bool) {
	rng := rand.New(rand.NewPCG(*boundsSeed, 99))
	for !done.Load() {
		tablets := s.tablets(table)
		if len(tablets) == 0 {
			s.Error("the tablets cannot be listed")
			return
		}
		at := rng.IntN(len(tablets))
		_, _ = s.query(fmt.Sprintf("CALL skein.transfer_leader(%s, %d)", tablets[rng.IntN(len(tablets))], 1+rng.IntN(len(s.workers))))
		_, _ = s.query("CALL skein.split_tablet(" + tablets[at] + ")")
		if halves := s.tablets(table); len(halves) > len(tablets) && table == "keyed" {
			_, _ = s.query(fmt.Sprintf("CALL skein.merge_tablets(%s, %s)", halves[at], halves[at+1]))
		}
	}
}
