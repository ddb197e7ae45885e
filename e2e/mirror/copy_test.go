package mirror

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/harness"
)

func TestOthersStayCurrentDuringACopy(t *testing.T) {
	p := startPair(t, oneTable, otherTable, "CREATE TABLE unrelated (n int)")
	m := p.follow("--tables", "t,other")
	app := p.session()
	app("BEGIN; INSERT INTO unrelated VALUES (1)") // The copy's slot waits for this transaction.
	p.sql("ALTER TABLE t ALTER n TYPE bigint USING n * 10")
	p.awaitState("t", "copying")
	p.sql("UPDATE t SET n = n + 1; UPDATE other SET n = 2")
	p.same("other")
	p.awaitState("other", "following")
	harness.ExpectRows(t, p.skein, "SELECT sum(n) FROM t", "3")
	app("COMMIT")
	p.awaitOnly("SELECT sum(n) FROM t", "3", "32")
	p.awaitState("t", "following")
	m.AwaitLog(`"public"."t" needs a new copy: `)
	expectCopies(t, afterStart(m), "t")
	p.await(leftInSource, "2")
	p.awaitTables("other", "t")
}

func TestFailedTable(t *testing.T) {
	for name, c := range map[string]struct{ change, detail, repair string }{
		"value in the stream":      {"UPDATE t SET v = 'NaN'", "does not fit", "UPDATE t SET v = 2"},
		"value in a copy":          {"ALTER TABLE t ALTER v TYPE numeric(9,2) USING 'NaN'", "does not fit", "UPDATE t SET v = 2"},
		"view of a dropped column": {"ALTER TABLE t DROP n", "report", "UPDATE t SET v = 2"},
	} {
		t.Run(name, func(t *testing.T) {
			p := startPair(t, oneTable, otherTable, "ALTER TABLE t ADD v numeric(9,2) DEFAULT 1")
			m := p.follow("--tables", "t,other")
			harness.MustExec(t, p.skein, "CREATE VIEW report AS SELECT n FROM t")
			p.sql(c.change + "; UPDATE other SET n = 2")
			p.awaitState("t", "failed", c.detail)
			p.same("other")
			p.verify(1, nil, `"t": not compared`, `"other": equal`)
			m.Stop()
			p.launch("--tables", "t,other", "--recopy").AwaitRefusal(c.detail)
			p.await(leftInSource, "2")
			harness.ExpectRows(t, p.skein, "SELECT sum(n), sum(v)::int FROM t", "3,2")
			p.sql("UPDATE other SET n = 3")
			m = p.follow("--tables", "t,other")
			p.same("other")
			p.sql(c.repair)
			harness.MustExec(t, p.skein, "DROP VIEW report")
			p.awaitOnly("SELECT sum(v)::int FROM t", "2", "4")
			p.awaitState("t", "following")
			expectCopies(t, m.Stderr.String(), "t")
			p.awaitTables("other", "t")
		})
	}
}

func TestRecopyKeepsGrantsAndViews(t *testing.T) {
	p := startPair(t, oneTable, "ALTER TABLE t ADD old int")
	p.follow("--tables", "t").Stop()
	harness.MustExec(t, p.skein, "REVOKE pg_all_access FROM PUBLIC; CREATE ROLE bi; GRANT SELECT ON t TO bi; CREATE VIEW v AS SELECT id FROM t; CREATE INDEX by_n ON t (n)")
	p.sql("ALTER TABLE t DROP old")
	p.follow("--tables", "t", "--recopy")
	p.same("t")
	harness.ExpectRows(t, p.skein, "SELECT sum(id), has_table_privilege('bi', 't', 'SELECT') FROM v", "3,true")
	harness.MustExec(t, p.skein, "DROP INDEX by_n")
}

// killInCopy kills a mirror that has stored a part of the table big.
func (p *pair) killInCopy(flags ...string) {
	p.t.Helper()
	// The link carries 4 MB a second, so ingests commit during the copy. The last rows never pass.
	p.tap(func(chunk []byte, total int) {
		time.Sleep(time.Duration(len(chunk)) * time.Second / 4e6)
		if total > bigRows*bigWidth {
			<-p.t.Context().Done()
		}
	})
	m := p.launch(flags...)
	p.follower, p.source = m, ""
	p.eventually("staged rows", func(ctx context.Context) error {
		tables, err := texts(ctx, p.skein, "SELECT table_name FROM skein.tables WHERE starts_with(table_name, '_mirror_')")
		for _, table := range tables {
			if got, err := texts(ctx, p.skein, fmt.Sprintf("SELECT count(*) > %d FROM %s", bigRows/4, table)); err == nil && got[0] == "true" {
				return nil
			}
		}
		return cmp.Or(err, fmt.Errorf("too few are in %v", tables))
	})
	m.Kill()
	p.await("SELECT count(*) FROM pg_replication_slots", "0")
}

func TestResumedCopy(t *testing.T) {
	for name, c := range map[string]struct {
		identity, flag string
		disturb        func(*pair)
	}{
		"keyed":     {identity: bigKey},
		"keyless":   {identity: "ALTER TABLE big REPLICA IDENTITY FULL"},
		"once":      {identity: bigKey, flag: "--once"},
		"rewritten": {identity: bigKey, disturb: func(p *pair) { p.sql("VACUUM FULL big") }},
		"restarted": {identity: bigKey, disturb: func(p *pair) { p.Crash(); p.Start() }},
	} {
		t.Run(name, func(t *testing.T) {
			p := startPair(t, bigTable, c.identity)
			flags := strings.Fields("--tables big --parallel 2 " + c.flag)
			p.killInCopy(flags...)
			// After VACUUM, new rows take the places of rows that were copied.
			p.sql("DELETE FROM big WHERE id < 100 OR id = 99000", "VACUUM (FREEZE, INDEX_CLEANUP ON) big",
				"INSERT INTO big SELECT -id, 1, pad FROM big WHERE id < 150", "UPDATE big SET n = 2 WHERE id IN (200, 99999)", "UPDATE big SET id = 0 WHERE id = 300")
			if c.disturb != nil {
				c.disturb(p)
			}
			m := p.launch(flags...)
			p.sameRows(bigDigest, bigDigest)
			p.awaitTables("big")
			if c.disturb != nil {
				return
			}
			m.AwaitLog(`resuming the copy of "public"."big"`, ` rows of "public"."big"`)
			if read, _ := strconv.Atoi(regexp.MustCompile(`copied (\d+) rows`).FindStringSubmatch(m.Stderr.String())[1]); read > bigRows*95/100 {
				t.Errorf("the second run has read %d of %d rows", read, bigRows)
			}
		})
	}
}
