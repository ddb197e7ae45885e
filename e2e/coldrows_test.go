package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

// coldTwins has two tables, hot and cold, of which only the second has cold_after. A statement names them as $t.
type coldTwins struct {
	*testing.T
	c *client.Client
}

const coldColumns = "id bigint NOT NULL, tenant int, at timestamptz, url text, price numeric, doc jsonb, tags int[]"

func coldRows(first, end int) string {
	return fmt.Sprintf(`SELECT i, i * 7919 %% 50, timestamptz '2026-01-01' + i * interval '1 minute', nullif('/p/' || md5((i %% 3001)::text), '/p/' || md5('5')),
		i %% 977 / 4.0, jsonb_build_object('n', i, 'kind', 'k' || i %% 7, 'rest', jsonb_build_object('x', i %% 13)), ARRAY[i %% 3, i %% 5] FROM range(%d, %d) r(i)`, first, end)
}

var coldQueries = []string{
	"SELECT count(*), sum(id), sum(tenant), max(at), count(url), sum(length(url)), sum(price), sum(tags[2]) FROM $t",
	"SELECT sum(hashtext(concat_ws('|', id, tenant, at, url, price, doc, tags))) FROM $t",
	"SELECT id, url, doc FROM $t WHERE id IN (17, 20001, 39999) ORDER BY 1",
	"SELECT * FROM $t WHERE id = 12345",
	"SELECT count(*), min(url) FROM $t WHERE tenant = 7 AND at >= '2026-01-10' AND at < '2026-01-20'",
	"SELECT doc->>'kind', count(*), sum((doc->'rest'->>'x')::int) FROM $t WHERE (doc->>'n')::int > 30000 GROUP BY 1 ORDER BY 1",
	"SELECT id, url FROM $t ORDER BY at DESC, id LIMIT 3",
	"SELECT count(*), sum(price) FROM $t WHERE url = '/p/' || md5('77')",
}

func (w coldTwins) do(statements ...string) {
	w.Helper()
	for _, statement := range statements {
		for _, table := range []string{"hot", "cold"} {
			harness.MustExec(w.T, w.c, strings.ReplaceAll(statement, "$t", table))
		}
	}
}

func (w coldTwins) compare(queries ...string) {
	w.Helper()
	for _, query := range queries {
		want, err := harness.Query(harness.Context(w.T), w.c, strings.ReplaceAll(query, "$t", "hot"))
		harness.NoError(w.T, err)
		harness.ExpectRows(w.T, w.c, strings.ReplaceAll(query, "$t", "cold"), want...)
	}
}

// cool moves all rows, and compares the tables.
func (w coldTwins) cool() {
	w.Helper()
	harness.MustExec(w.T, w.c, "VACUUM cold")
	w.awaitCold()
	w.compare(coldQueries...)
}

func (w coldTwins) awaitCold() {
	w.Helper()
	harness.Until(w.T, w.c, "SELECT bool_and(cold_bytes > 0) FROM skein.tablets WHERE table_name = 'cold' AND bytes > 0", "true")
}

var coldTableKinds = map[string]string{
	"plain":  "(" + coldColumns + ") WITH (history_retention = '1 hour')",
	"sorted": "(" + coldColumns + ") WITH (sort_key = 'tenant, at', ttl = '100 years', ttl_column = 'at')",
	"keyed":  "(" + coldColumns + ", PRIMARY KEY (id), UNIQUE (at))",
}

func TestColdRowsAreOrdinaryRows(t *testing.T) {
	t.Parallel()
	for kind, definition := range coldTableKinds {
		t.Run(kind, func(t *testing.T) {
			if t.Parallel(); kind != "sorted" {
				testtier.Long(t)
			}
			data, bucket := t.TempDir(), t.TempDir()
			server := harness.StartDev(t, data, "--bucket", bucket)
			coldTwins{t, harness.Dial(t, server.Flight)}.run(kind, definition, func() string {
				server.Kill()
				harness.NoError(t, os.RemoveAll(filepath.Join(data, "worker", "bucket-cache")))
				server = harness.StartDev(t, data, "--bucket", bucket)
				return server.Flight
			})
		})
	}
}

func TestColdRowsInACluster(t *testing.T) {
	testtier.Long(t)
	for kind, definition := range coldTableKinds {
		t.Run(kind, func(t *testing.T) {
			harness.UseBucket(t)
			cl := harness.PlanCluster(t, harness.FreeNodePorts(t, 3), 1)
			cl.StartAll()
			cl.AwaitAll()
			c := harness.Dial(t, cl.Flight)
			harness.AwaitNodes(t, c, 3)
			coldTwins{t, c}.run(kind, definition, func() string {
				cl.StopAll()
				cl.StartAll()
				cl.AwaitAll()
				return cl.Flight
			})
			harness.AwaitConsistent(t, harness.Dial(t, cl.Flight))
		})
	}
}

// run takes the tables through the features that meet cold rows. restart returns the new address.
func (w coldTwins) run(kind, definition string, restart func() string) {
	w.do("CREATE TABLE $t "+definition, "INSERT INTO $t "+coldRows(0, 30_000), "INSERT INTO $t "+coldRows(30_000, 40_000),
		"CREATE INDEX ON $t (url)", "CREATE MATERIALIZED VIEW $t_sums AS SELECT tenant, count(*) AS n, sum(id) AS ids FROM $t GROUP BY 1")
	harness.MustExec(w.T, w.c, "ALTER TABLE cold SET (cold_after = '0')")
	w.cool()
	address := restart()
	w.c = harness.Dial(w.T, address)
	w.compare(coldQueries...)

	// Changes of cold rows, and their history, which must outlast the next cooling.
	before := firstText(w.T, w.c, "SELECT now()::text")
	w.do("DELETE FROM $t WHERE id % 11 = 0", "UPDATE $t SET price = price + 1 WHERE id < 25000", "UPDATE $t SET url = 'new' WHERE id = 39999",
		"INSERT INTO $t "+coldRows(40_000, 41_000), "REFRESH MATERIALIZED VIEW $t_sums")
	history := []string{
		strings.Replace(coldQueries[1], "$t", "$t AS OF SYSTEM TIME '"+before+"'", 1),
		"SELECT _change, count(*), sum(id), sum(price), sum(length(url)) FROM changes('$t', '" + before + "') GROUP BY 1 ORDER BY 1",
		"SELECT * FROM $t_sums ORDER BY 1",
	}
	w.compare(slices.Concat(coldQueries, history)...)
	if kind == "keyed" {
		harness.Refused(w.T, w.c, "INSERT INTO cold (id) VALUES (39998)", "23505")
		harness.Refused(w.T, w.c, "INSERT INTO cold (id, at) SELECT -1, at FROM hot WHERE id = 39998", "23505")
		w.do("INSERT INTO $t (id, url) VALUES (39998, 'upserted') ON CONFLICT (id) DO UPDATE SET url = excluded.url")
	}
	harness.MustExec(w.T, w.c, "ALTER TABLE cold RESET (cold_after)")
	harness.Until(w.T, w.c, "SELECT cold_bytes FROM skein.tables WHERE table_name = 'cold'", "0")
	w.compare(slices.Concat(coldQueries, history)...)
	harness.MustExec(w.T, w.c, "ALTER TABLE cold SET (cold_after = '0')")
	w.awaitCold()
	w.compare(slices.Concat(coldQueries, history)...)

	w.do("ALTER TABLE $t ADD extra int DEFAULT 5", "ALTER TABLE $t ADD gone text", "DROP MATERIALIZED VIEW $t_sums", "ALTER TABLE $t ALTER tenant TYPE bigint",
		"UPDATE $t SET extra = 6, gone = url WHERE id % 1000 = 1", "ALTER TABLE $t SET (sort_key = 'at')")
	w.cool()
	w.do("ALTER TABLE $t DROP gone", "DELETE FROM $t WHERE id BETWEEN 100 AND 199")
	tablet := firstText(w.T, w.c, "SELECT tablet_id::text FROM skein.tablets WHERE table_name = 'cold' ORDER BY bytes DESC LIMIT 1")
	harness.MustExec(w.T, w.c, "CALL skein.split_tablet("+tablet+")")
	harness.Until(w.T, w.c, "SELECT count(*) FROM skein.tablets WHERE tablet_id = "+tablet, "0")
	w.cool()
	w.compare("SELECT sum(extra) FROM $t")

	folder, target := w.TempDir(), harness.StartDev(w.T, ":memory:", "--bucket", w.TempDir())
	succeeds(w.T, "", "backup", folder, "--addr", address)
	succeeds(w.T, "", "restore", folder, "--addr", target.Flight)
	coldTwins{w.T, harness.Dial(w.T, target.Flight)}.cool()
}

// A row that VACUUM has removed is in no object that the table still has.
func TestVacuumErasesColdRows(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, t.TempDir(), "--bucket", t.TempDir()).Flight)
	const coldBytes = "SELECT cold_bytes BETWEEN %d AND %d FROM skein.tables WHERE table_name = 't'"
	harness.MustExec(t, c, "CREATE TABLE t WITH (cold_after = '0') AS SELECT i, md5(i::text) AS a, md5((-i)::text) AS b FROM range(20000) r(i)")
	for _, step := range []struct {
		statement   string
		least, most int
	}{{"SELECT 1", 640_000, 1_000_000}, {"ALTER TABLE t DROP b", 320_000, 500_000}, {"DELETE FROM t WHERE i % 4 = 0", 240_000, 319_000}, {"DELETE FROM t", 0, 0}} {
		harness.MustExec(t, c, step.statement)
		harness.MustExec(t, c, "VACUUM t")
		harness.Until(t, c, fmt.Sprintf(coldBytes, step.least, step.most), "true")
	}
}

func TestColdRowsExpire(t *testing.T) {
	t.Parallel()
	testtier.Long(t)
	c := harness.Dial(t, harness.StartDev(t, t.TempDir(), "--bucket", t.TempDir()).Flight)
	harness.MustExec(t, c, "CREATE TABLE t WITH (cold_after = '0', sort_key = 'n', ttl = '100 days', ttl_column = 'at') AS "+
		"SELECT i % 10 AS n, now() - (i % 20) * interval '1 day' - interval '1 hour' AS at FROM range(20000) r(i)")
	harness.MustExec(t, c, "VACUUM t")
	before := firstText(t, c, "SELECT now()::text")
	harness.MustExec(t, c, "ALTER TABLE t SET (ttl = '10 days')")
	harness.Until(t, c, "SELECT count(*), sum(n) FROM t", "10000,45000")
	harness.ExpectRows(t, c, "SELECT _change, count(*), sum(n) FROM changes('t', '"+before+"') GROUP BY 1", "delete,10000,45000")
}

func TestOutageOfTheBucket(t *testing.T) {
	bucket, data := s3test.Start(t), t.TempDir()
	for _, variable := range bucket.Env() {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	start := func() *harness.DevServer { return harness.StartDev(t, data, "--bucket", "s3://"+s3test.Bucket+"/cold") }
	server := start()
	c := harness.Dial(t, server.Flight)
	for _, table := range []string{"cached", "uncached"} {
		harness.MustExec(t, c, "CREATE TABLE "+table+" (id int PRIMARY KEY, email text, n int) WITH (cold_after = '0')")
		harness.MustExec(t, c, "INSERT INTO "+table+" SELECT i, 'e' || i, i % 7 FROM range(7000) r(i)")
		harness.MustExec(t, c, "VACUUM "+table)
		harness.MustExec(t, c, "CREATE UNIQUE INDEX ON "+table+" (email)") // Its column must come back from the bucket.
		harness.MustExec(t, c, "VACUUM "+table)
	}
	harness.ExpectRows(t, c, "SELECT sum(n) FROM cached", "21000")
	server.Stop()

	bucket.Inject(func(*http.Request) s3test.Fault {
		return s3test.Fault{Status: http.StatusServiceUnavailable, Code: "SlowDown"}
	})
	server = start()
	c = harness.Dial(t, server.Flight)
	harness.ExpectRows(t, c, "SELECT sum(n) FROM cached", "21000")
	harness.Refused(t, c, "SELECT sum(n) FROM uncached", "58030")
	harness.Refused(t, c, "INSERT INTO uncached VALUES (5, 'other', 0)", "23505")
	harness.Refused(t, c, "INSERT INTO uncached VALUES (-1, 'e5', 0)", "23505")
	harness.MustExec(t, c, "INSERT INTO uncached VALUES (7000, 'new', 100); DELETE FROM uncached WHERE id = 6")
	harness.ExpectRows(t, c, "SELECT n FROM uncached WHERE id = 7000", "100")
	harness.Refused(t, c, "VACUUM uncached", "58030")

	bucket.Inject(nil)
	harness.Eventually(t, "the end of the outage", func(ctx context.Context) error {
		_, err := c.Exec(ctx, "VACUUM uncached")
		return err
	})
	server.Stop() // It has the verified object in memory.
	for _, key := range bucket.Keys() {
		if content := bucket.Get(key); len(content) > 100 {
			content[50]++
			bucket.Put(key, content)
		}
	}
	c = harness.Dial(t, start().Flight)
	harness.Refused(t, c, "SELECT sum(n) FROM uncached", "XX001")
	harness.ExpectRows(t, c, "SELECT count(*) FROM uncached WHERE email LIKE 'e%'", "6999")
}
