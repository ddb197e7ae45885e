package mirror

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"skein/e2e/internal/harness"
)

// copiedRows reads skein_mirror_copied_rows_total.
func copiedRows(t *testing.T, address string) int {
	response, err := http.Get("http://" + address + "/metrics")
	harness.NoError(t, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	harness.NoError(t, err)
	rows, err := strconv.Atoi(string(regexp.MustCompile(`(?m)^skein_mirror_copied_rows_total\S* (\d+)$`).FindSubmatch(page)[1]))
	harness.NoError(t, err)
	return rows
}

// events has 100 rows for each of the days 0 to 9. The days from 3 on are in the default partition.
const events = `CREATE TABLE events (id int, day int, n int DEFAULT 0, doc text, PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
	CREATE TABLE d0 PARTITION OF events FOR VALUES FROM (MINVALUE) TO (1); CREATE TABLE d1 PARTITION OF events FOR VALUES FROM (1) TO (2);
	CREATE TABLE d2 PARTITION OF events FOR VALUES FROM (2) TO (3) PARTITION BY HASH (id); CREATE TABLE rest PARTITION OF events DEFAULT;
	CREATE TABLE d2a PARTITION OF d2 FOR VALUES WITH (MODULUS 2, REMAINDER 0); CREATE TABLE d2b PARTITION OF d2 FOR VALUES WITH (MODULUS 2, REMAINDER 1);
	INSERT INTO events SELECT g, g % 10 FROM generate_series(1, 1000) g`

// attachDay moves a day's rows from the default partition into a new one, whose columns have another order.
func attachDay(day int) string {
	return strings.ReplaceAll(`LOCK events; CREATE TABLE d# (doc text, n int, day int NOT NULL, id int NOT NULL);
		WITH moved AS (DELETE FROM rest WHERE day = # RETURNING doc, n, day, id) INSERT INTO d# TABLE moved;
		ALTER TABLE events ATTACH PARTITION d# FOR VALUES FROM (#) TO (# + 1)`, "#", strconv.Itoa(day))
}

func TestPartitionRotation(t *testing.T) {
	p := startPair(t, events)
	address := harness.FreePorts(t, 1)[0]
	flags := []string{"--tables", "events", "--metrics", address}
	m := p.follow(flags...)
	const writes = "UPDATE events SET n = n + 1 WHERE id % 7 = 0"
	expect := func(rows int) {
		t.Helper()
		p.settle("public")
		p.same("events")
		if got := copiedRows(t, address); got != rows {
			t.Errorf("%d rows were copied, want %d", got, rows)
		}
	}
	p.sql(writes, attachDay(3)+"; UPDATE events SET n = 100 WHERE id = 3")
	p.awaitOnly("SELECT concat_ws(' ', count(*), max(n) / 100) FROM events", "1000 0", "1000 1")
	expect(1000 + 100)
	m.Kill()
	// The default partition takes keys that a dropped one had.
	p.sql(writes, "DROP TABLE d0; INSERT INTO events VALUES (10, 0, 5)", "TRUNCATE d2a", "ALTER TABLE events DETACH PARTITION d1", attachDay(4), writes)
	m = p.follow(flags...)
	expect(100)
	expectCopies(t, m.Stderr.String(), "")
}

func TestPartitionThatIsBeingDetached(t *testing.T) {
	needVersion(t, 14)
	p := startPair(t, `CREATE TABLE r (k int PRIMARY KEY) PARTITION BY LIST (k); CREATE TABLE r1 PARTITION OF r FOR VALUES IN (1, 5);
		CREATE TABLE r2 PARTITION OF r FOR VALUES IN (2, 3, 4); INSERT INTO r VALUES (1), (2)`)
	p.follow("--tables", "r")
	reader, detacher := p.session(), p.Command("psql", p.URL(), "-c", "ALTER TABLE r DETACH PARTITION r2 CONCURRENTLY")
	reader("BEGIN; SELECT * FROM r")
	harness.NoError(t, detacher.Start())
	p.await("SELECT count(*) FROM pg_inherits WHERE inhdetachpending", "1")
	p.sql("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query LIKE 'ALTER TABLE r DETACH%'")
	if detacher.Wait() == nil {
		t.Fatal("the detaching was not interrupted")
	}
	reader("COMMIT")
	p.sql("INSERT INTO r2 VALUES (3); INSERT INTO r VALUES (5)")
	harness.Until(t, p.skein, "SELECT sum(k) FROM r", "6")
	p.verify(0, nil)
	p.sql("ALTER TABLE r DETACH PARTITION r2 FINALIZE", "ALTER TABLE r ATTACH PARTITION r2 FOR VALUES IN (2, 3, 4); INSERT INTO r VALUES (4)")
	harness.Until(t, p.skein, "SELECT sum(k) FROM r", "15")
}

func TestPartitionChanges(t *testing.T) {
	for name, c := range map[string]struct {
		flags   string
		changes []string
	}{
		"default":        {"", []string{"TRUNCATE rest; INSERT INTO events VALUES (5, 5)", "ALTER TABLE events DETACH PARTITION rest", "ALTER TABLE events ATTACH PARTITION rest DEFAULT"}},
		"new in default": {"", []string{"TRUNCATE rest; CREATE TABLE d5 PARTITION OF events FOR VALUES FROM (5) TO (6); INSERT INTO events VALUES (5, 5)"}},
		"subtree":        {"", []string{"ALTER TABLE events DETACH PARTITION d2", "UPDATE d2 SET n = -1; ALTER TABLE events ATTACH PARTITION d2 FOR VALUES FROM (2) TO (3)", "DROP TABLE d2b"}},
		"other bounds":   {"", []string{"ALTER TABLE events DETACH PARTITION d1; UPDATE d1 SET day = 20; ALTER TABLE events ATTACH PARTITION d1 FOR VALUES FROM (20) TO (21)"}},
		"same bounds":    {"", []string{"DROP TABLE d1; CREATE TABLE d1 PARTITION OF events FOR VALUES FROM (1) TO (2); INSERT INTO events VALUES (1, 1, 7)"}},
		"moved keys":     {"", []string{"UPDATE events SET day = 1 - day WHERE day < 2 AND id < 50; TRUNCATE d1; UPDATE events SET day = 1 WHERE day = 0 AND id < 500"}},
		"columns":        {"", []string{"ALTER TABLE events ADD a int DEFAULT 3; ALTER TABLE events RENAME day TO d; DROP TABLE d1, d2a"}},
		"large values":   {"", []string{"UPDATE events SET doc = " + large + " WHERE id < 9", "UPDATE events SET day = day, n = 2; TRUNCATE d1"}},
		"column list":    {"--exclude-columns events.doc", []string{"DROP TABLE d0; CREATE TABLE d20 PARTITION OF events FOR VALUES FROM (20) TO (21); INSERT INTO events VALUES (1, 20)"}},
	} {
		t.Run(name, func(t *testing.T) {
			if c.flags != "" {
				needVersion(t, 15)
			}
			p := startPair(t, events)
			follow := func(name string) *harness.Process {
				return p.follow(append(strings.Fields(c.flags), "--name", name, "--schema", name, "--tables", "events")...)
			}
			check := func(schema string) {
				p.settle(schema)
				const rows = "SELECT jsonb_strip_nulls(to_jsonb(e))::text FROM %s.events e"
				p.sameRows(fmt.Sprintf(rows, "public"), fmt.Sprintf(rows, schema))
			}
			follow("stopped").Stop()
			live := follow("live")
			const writes = "UPDATE events SET n = n + 1 WHERE id % 7 < 2"
			for _, change := range c.changes {
				p.sql(writes, change, writes)
				check("live")
			}
			expectCopies(t, afterStart(live), "")
			stopped := follow("stopped")
			check("stopped")
			expectCopies(t, stopped.Stderr.String(), "")
		})
	}
}

// Each table loses one partition of three, and then its default one. The rows' keys are the values of an expression of g.
func TestPartitionKeys(t *testing.T) {
	cases := map[string]struct{ columns, key, values, first, second string }{
		"days":     {"k date", "RANGE (k)", "date '2024-01-01' + g", "FROM ('-infinity') TO ('2024-01-10')", "FROM ('2024-01-10') TO ('2024-01-20')"},
		"times":    {"k timestamptz", "RANGE (k)", "to_timestamp(g * 3600.5)", "FROM ('1970-01-01 05:00+02') TO ('1970-01-01 09:00:04.5Z')", "FROM ('1970-01-02') TO (MAXVALUE)"},
		"pairs":    {"k int, l bigint", "RANGE (k, l)", "g / 10 - 1, g % 10", "FROM (-1, 5) TO (1, 3)", "FROM (1, 3) TO (1, MAXVALUE)"},
		"uuids":    {"k uuid", "RANGE (k)", "md5(g::text)::uuid", "FROM ('50000000000000000000000000000000') TO ('b0000000000000000000000000000000')", "FROM (MINVALUE) TO ('20000000000000000000000000000000')"},
		"decimals": {"k numeric", "RANGE (k)", "g / 4.0 - 3", "FROM (-1.25) TO (2.000000000000000000000001)", "FROM (3) TO (4)"},
		"floats":   {"k float8", "LIST (k)", "(ARRAY['NaN', '-0', 'Infinity', '0.1'])[g % 4 + 1]::float8", "IN ('NaN', 0)", "IN (0.1)"},
		"words":    {`k text COLLATE "en-x-icu"`, "RANGE (k)", "(ARRAY['a', 'B', 'ä', 'c', 'Z', 'it''s'])[g % 6 + 1]", "FROM ('a') TO ('c')", "FROM ('c') TO ('it''t')"},
		"sorted":   {"k varchar(9)", "RANGE (k text_pattern_ops)", "chr(60 + g)", "FROM ('A') TO ('M')", "FROM ('M') TO ('Z')"},
		"padded":   {"k char(4)", "LIST (k)", "chr(97 + g % 4)", "IN ('a', 'b ', NULL)", "IN ('c')"},
		"caseless": {"k citext", "LIST (k)", "(ARRAY['a', 'A', 'b', 'C'])[g % 4 + 1]::citext", "IN ('a')", "IN ('c')"},
		"moods":    {"k feeling", "RANGE (k)", "(enum_range(NULL::mood))[g % 3 + 1]", "FROM ('sad') TO ('ok')", "FROM ('ok') TO ('fine')"},
		"bytes":    {"k bytea", "RANGE (k)", "int4send(g)", `FROM ('\x00') TO ('\x00000009')`, `FROM ('\x00000009') TO ('\x00000019')`},
		"spans":    {"k interval", "RANGE (k)", "g * interval '7 hours'", "FROM ('1 day') TO ('3 days')", "FROM ('3 days') TO ('5 days')"},
		"lists":    {"k int[]", "RANGE (k)", "ARRAY[g, 1]", "FROM ('{2}') TO ('{11}')", "FROM ('{11}') TO ('{20}')"},
		"hashed":   {"k text, l numeric(6,2)", "HASH (k, l)", "'k' || g, g / 2.0", "WITH (MODULUS 4, REMAINDER 1)", "WITH (MODULUS 2, REMAINDER 0)"},
	}
	p := startPair(t, "CREATE EXTENSION citext; CREATE TYPE mood AS ENUM ('sad', 'ok', 'fine'); CREATE DOMAIN feeling AS mood")
	if len(p.sql("SELECT 1 FROM pg_collation WHERE collname = 'en-x-icu'")) == 0 {
		t.Log("this build of PostgreSQL lacks ICU, so no linguistic collation is tested")
		delete(cases, "words")
	}
	for table, c := range cases {
		key, last := "k", "DEFAULT"
		if strings.Contains(c.columns, ", l ") {
			key = "k, l"
		}
		if strings.HasPrefix(c.key, "HASH") {
			last = "FOR VALUES WITH (MODULUS 4, REMAINDER 3)"
		}
		p.sql(fmt.Sprintf(`CREATE TABLE %[1]s (id int, %[2]s, PRIMARY KEY (id, %[3]s)) PARTITION BY %[4]s; CREATE TABLE %[1]s_a PARTITION OF %[1]s FOR VALUES %[5]s;
			CREATE TABLE %[1]s_b PARTITION OF %[1]s FOR VALUES %[6]s; CREATE TABLE %[1]s_c PARTITION OF %[1]s %[7]s; INSERT INTO %[1]s SELECT g, %[8]s FROM generate_series(1, 40) g`,
			table, c.columns, key, c.key, c.first, c.second, last, c.values))
	}
	m := p.follow("--tables", "public.*")
	for _, change := range []string{"DROP TABLE %s_a", "TRUNCATE %s_c"} {
		var statements []string
		for table := range cases {
			statements = append(statements, fmt.Sprintf(change, table))
		}
		p.sql(strings.Join(statements, "; "))
		for table := range cases {
			p.sameRows("SELECT id FROM "+table, "SELECT id::text FROM "+table)
		}
		p.settle("public")
	}
	expectCopies(t, afterStart(m), "")
	p.verify(0, nil, `"hashed": equal`)
}

// The sum of n is 0 after each transaction, and the writes move rows between partitions.
func TestPartialCopiesUnderKills(t *testing.T) {
	p := startPair(t, events)
	m := p.follow("--tables", "events")
	var step atomic.Int64
	stop := p.keepWriting(func() string {
		n := step.Add(1)
		return fmt.Sprintf("UPDATE events SET n = n + 1, day = (day + 3) %% 10 WHERE id = %d; UPDATE events SET n = n - 1 WHERE id = %d", n*37%1000+1, n*91%1000+1)
	})
	for day := 3; day < 9; day++ {
		p.sql(setLockTimeout, attachDay(day))
		// The kill comes before the copy, during it, or after its commit.
		m.AwaitLog([]string{"of some partitions", "partitions of", "copied "}[day%3])
		m.Kill()
		if day > 3 {
			expectCopies(t, m.Stderr.String(), "")
		}
		m = p.follow("--tables", "events")
		p.eventually("the end of the copy", func(ctx context.Context) error {
			harness.ExpectRows(t, p.skein, "SELECT count(*), sum(n) FROM events", "1000,0")
			states, err := texts(ctx, p.skein, "SELECT state FROM skein.mirrors")
			if err == nil && states[0] != "following" {
				err = fmt.Errorf("the table is %s", states[0])
			}
			return err
		})
		m.Stop()
		expectCopies(t, m.Stderr.String(), "")
		m = p.follow("--tables", "events")
	}
	stop()
	p.same("events")
	// The slot moves on again.
	goal := p.sql("SELECT pg_logical_emit_message(true, 'test', '')")[0]
	p.await("SELECT confirmed_flush_lsn >= '"+goal+"' FROM pg_replication_slots WHERE NOT temporary", "t")
}
