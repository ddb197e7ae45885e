package mirror

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/harness"
)

func TestAddedAndRemovedTables(t *testing.T) {
	p := startPair(t, oneTable, otherTable, parted)
	for _, c := range []struct{ tables, flags, copies string }{
		{"t,other", "", "other,t"}, {"t,other,parted", "", "parted"}, {"t,parted", "", ""}, {"t,parted", "--text t.n", "t"},
	} {
		const writes = "UPDATE t SET n = n + 1; UPDATE other SET n = n + 1; UPDATE parted SET n = n + 1"
		p.sql(writes)
		m := p.follow(append(strings.Fields(c.flags), "--tables", c.tables)...)
		p.sql(writes)
		p.settle("public")
		p.same(strings.Split(c.tables, ",")...)
		m.Stop()
		expectCopies(t, m.Stderr.String(), c.copies)
	}
	harness.ExpectRows(t, p.skein, "SELECT pg_typeof(t.n)::text, other.n FROM t JOIN other USING (id)", "text,5")
	harness.MustExec(t, p.skein, "DELETE FROM other")
	p.await("SELECT count(*) FROM pg_publication_tables WHERE tablename = 'other'", "0")
}

func TestWildcard(t *testing.T) {
	p := startPair(t, parted, "CREATE TABLE bare (n int); INSERT INTO bare VALUES (1); CREATE VIEW v AS SELECT 1; CREATE SCHEMA s; CREATE TABLE s.apart (id int PRIMARY KEY)")
	m := p.follow("--tables", "public.*")
	p.awaitState("bare", "skipped")
	expectWarning(t, m, "bare")
	p.sql("UPDATE bare SET n = 2", oneTable, "UPDATE t SET n = 3")
	p.same("t", "parted")
	p.sql("ALTER TABLE bare ADD PRIMARY KEY (n)", "ALTER TABLE parted DETACH PARTITION p1")
	p.same("bare", "parted", "p1")
	p.settle("public")
	m.Stop()
	p.sql(otherTable, "DROP TABLE t")
	m = p.follow("--tables", "public.*")
	p.same("other")
	p.awaitTables("bare", "other", "p1", "parted")
	expectCopies(t, m.Stderr.String(), "other")
	harness.ExpectRows(t, p.skein, "SELECT count(*) FROM skein.tables WHERE table_name = 'apart'", "0")
}

func TestWildcardWithManyTables(t *testing.T) {
	p := startPair(t)
	var tables []string
	for i := range 140 {
		tables = append(tables, fmt.Sprint("t", i))
	}
	each := func(tables []string, statement string) {
		var text strings.Builder
		for _, table := range tables {
			text.WriteString(strings.ReplaceAll(statement, "@", table) + ";")
		}
		p.sql(text.String())
	}
	const create = "CREATE TABLE @ (id int PRIMARY KEY, s text); INSERT INTO @ VALUES (1, '@')"
	each(tables[:70], create)
	m := p.follow("--tables", "public.*")
	each(tables[70:], create)
	p.awaitTables(slices.Clone(tables)...)
	each(tables, "ALTER TABLE @ ADD n int; UPDATE @ SET n = 1")
	p.settle("public")
	p.same(tables...)
	m.Stop()
	drop := p.launch("--drop") // It alters each table, which can outlast harness.Timeout on a busy machine.
	select {
	case <-drop.Exited:
		harness.NoError(t, drop.Err)
	case <-time.After(5 * harness.Timeout):
		t.Fatal("--drop does not end")
	}
	harness.ExpectRows(t, p.skein, "SELECT count(*) FROM skein.mirrored_tables", "0")
}

const users = "CREATE TABLE users (id int PRIMARY KEY, token text, name text); INSERT INTO users VALUES (1, 'classified', 'harmless')"

func TestExcludedColumns(t *testing.T) {
	p := startPair(t, users, "ALTER TABLE users ADD pin text DEFAULT 'classified'", "CREATE TABLE bare AS TABLE users; ALTER TABLE bare REPLICA IDENTITY FULL")
	flags := []string{"--tables", "users", "--exclude-columns", "users.token,public.users.pin"}
	if version(t) < 15 {
		p.launch(flags...).AwaitRefusal("15")
		return
	}
	p.keepSecret("classified", "harmless")
	p.launch("--tables", "users", "--exclude-columns", "users.id").AwaitRefusal(`"id"`)
	p.launch("--tables", "users", "--exclude-columns", "users.tokn").AwaitRefusal("tokn")
	p.launch("--tables", "bare", "--exclude-columns", "bare.token").AwaitRefusal("FULL")
	m := p.follow(flags...)
	same := func(table string) {
		t.Helper()
		p.sql("INSERT INTO "+table+" SELECT max(id) + 1, 'classified', 'harmless' FROM "+table, "UPDATE "+table+" SET name = name || '!'")
		p.sameRows("SELECT to_jsonb(u) - '{token,hash,pin}'::text[] FROM "+table+" u", "SELECT to_jsonb(u)::text FROM "+table+" u")
	}
	for _, change := range []string{"SELECT 1", "ALTER TABLE users ADD n int; UPDATE users SET n = id", "ALTER TABLE users RENAME token TO hash", "ALTER TABLE users ADD r uuid DEFAULT gen_random_uuid()"} {
		p.sql(change)
		same("users")
	}
	m.Stop()
	p.sql("ALTER TABLE users RENAME TO people")
	m = p.follow(flags...)
	same("people")
	p.settle("public")
	p.verify(0, nil, `"people": equal`)
	m.Stop()
	p.launch("--tables", "people").AwaitRefusal("--recopy")
	p.source = ""
	p.follow("--tables", "people", "--recopy")
	harness.ExpectRows(t, p.skein, "SELECT DISTINCT hash FROM people", "classified")
}

func TestOnceNeedsOnlySelect(t *testing.T) {
	p := startPair(t, parted, users, "REVOKE TEMPORARY ON DATABASE postgres FROM PUBLIC")
	p.loginAs("reader", "")
	p.sql("GRANT SELECT ON parted TO reader; GRANT SELECT (id, name) ON users TO reader; ALTER ROLE reader SET default_transaction_read_only = on")
	p.launch("--once", "--tables", "users").AwaitRefusal("42501")
	p.succeed("--once", "--tables", "parted,users", "--exclude-columns", "users.token")
	p.same("parted")
	harness.ExpectRows(t, p.skein, "SELECT * FROM users", "1,harmless")
	p.await(leftInSource, "0")
}

func TestWorkTablesDoNotHoldUpOthers(t *testing.T) {
	p := startPair(t, oneTable, "CREATE UNLOGGED TABLE scratch (n int)")
	p.follow("--tables", "public.*")
	stop := p.keepWriting(func() string {
		return "TRUNCATE scratch; DROP TABLE IF EXISTS work; CREATE TABLE work (id int PRIMARY KEY)"
	})
	defer stop()
	for range 5 {
		p.sql("UPDATE t SET n = n + 1")
		p.same("t")
	}
}

func TestRenamesAndViews(t *testing.T) {
	p := startPair(t, oneTable, otherTable)
	m := p.follow("--tables", "t,other")
	harness.MustExec(t, p.skein, "CREATE VIEW taken AS SELECT 1")
	p.sql("ALTER TABLE t RENAME TO u; CREATE VIEW t AS TABLE u; ALTER TABLE other RENAME TO taken")
	p.awaitTables("other", "u")
	p.sql("UPDATE t SET n = 7; UPDATE taken SET n = 7")
	p.same("u")
	p.sameRows("SELECT t::text FROM taken t", "SELECT t::text FROM other t")
	expectCopies(t, afterStart(m), "")
}
