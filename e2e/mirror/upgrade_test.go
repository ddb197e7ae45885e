package mirror

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

var releaseBinary = flag.String("release", "", "a build of the last release, which the tests of upgrades would otherwise make")

// upgraded is a pair whose server and mirror change between the last release and this build.
type upgraded struct {
	*pair
	release string
	types   string // of the enum, and the length of a char(4), which a mirror keeps for life
}

const (
	rewritePartitions = "ALTER TABLE parted ALTER n TYPE int USING n + 1"
	storedFormat      = `SELECT definition::jsonb ->> 'Version' FROM skein_mirrors`
)

// startUpgrade lets the release serve a data directory and copy two tables. Then this build takes the server over.
func startUpgrade(t *testing.T, data, types string) *upgraded {
	u := &upgraded{release: *releaseBinary, types: types}
	if u.release == "" {
		u.release = harness.BuildRelease(t, harness.LastRelease)
	}
	t.Parallel()
	u.pair = &pair{postgres: startPostgres(t), data: data, addr: harness.FreePorts(t, 1)[0]}
	u.sql(parted, `CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE PUBLICATION dba FOR TABLE parted;
		CREATE TABLE t (id int PRIMARY KEY, n int, m mood, code char(4), twice int GENERATED ALWAYS AS (n * 2) STORED); INSERT INTO t VALUES (1, 1, 'ok', 'ab')`)
	server := harness.StartProgram(t, u.release, "dev", "--data", u.data, "--flight", u.addr, "--http", "", "--disk-reserve", "none", "--log-level", "warn")
	harness.AwaitListener(t, u.addr)
	u.skein = harness.Dial(t, u.addr)
	harness.AwaitNodes(t, u.skein, 1)
	u.change(u.release, "ALTER TABLE t ADD a int DEFAULT 1", "parted,t")
	u.change(harness.Binary, "ALTER TABLE t ADD b int DEFAULT 2", "")
	server.Stop()
	u.startSkein()
	u.change(u.release, "ALTER TYPE mood ADD VALUE 'fine'", "")
	return u
}

// change lets a program follow a statement between writes, and checks which tables it copies.
func (u *upgraded) change(program, statement, copies string, flags ...string) {
	u.t.Helper()
	const writes = "UPDATE t SET n = n + 1; UPDATE parted SET n = n + 1"
	u.sql(writes)
	m := harness.StartProgram(u.t, program, u.arguments(append(flags, "--tables", "t,parted"))...)
	u.follower = m
	u.sameTables()
	m.AwaitLog(streaming)
	u.sql(statement, writes)
	u.settle("public")
	u.sameTables()
	m.Stop()
	expectCopies(u.t, m.Stderr.String(), copies)
	harness.ExpectRows(u.t, u.skein, "SELECT pg_typeof(m)::text, length(code) FROM t", u.types)
}

// sameTables waits until the rows are equal, apart from the padding of the char(4).
func (u *upgraded) sameTables() {
	u.t.Helper()
	const unpadded = `SELECT replace(whole::text, '"ab  "', 'ab') FROM t whole`
	u.sameRows(unpadded, unpadded)
	u.same("parted")
}

// finish finalizes the upgrade, after which the mirror goes on without a copy, in a format of the state.
func (u *upgraded) finish(format string) {
	harness.MustExec(u.t, u.skein, "CALL skein.finalize_upgrade()")
	u.change(harness.Binary, "ALTER TABLE t DROP a", "")
	harness.ExpectRows(u.t, u.skein, storedFormat, format)
	u.change(harness.Binary, "TRUNCATE p1", "")
	harness.Refused(u.t, u.skein, "DELETE FROM t", "55000")
	u.change(harness.Binary, rewritePartitions, "parted")
	u.change(harness.Binary, "SELECT 1", "parted,t", "--recopy")
	u.verify(0, nil, `"t": equal`, `"parted": equal`)
}

func TestUpgrade(t *testing.T) {
	u := startUpgrade(t, t.TempDir(), "mood,2")
	u.change(harness.Binary, rewritePartitions, "parted")
	u.change(harness.Binary, "TRUNCATE p1", "")
	harness.ExpectRows(t, u.skein, storedFormat, "4")
	u.change(u.release, "ALTER TABLE t ADD c int DEFAULT 3", "")
	u.finish("4")
}

// On the data of release 0.5, a mirror has that release's format, and keeps it until it copies all tables.
func TestUpgradeOfFormat3(t *testing.T) {
	u := startUpgrade(t, harness.Unpack(t, harness.Release05, "dev"), "mood,2")
	harness.ExpectRows(t, u.skein, storedFormat, "3")
	u.finish("3")
}

// On the data of release 0.4, a mirror has that release's format until the finalization.
func TestUpgradeOfFormat2(t *testing.T) {
	u := startUpgrade(t, harness.Unpack(t, "25cb0e2", "dev"), "mood,2")
	u.change(harness.Binary, rewritePartitions, "parted")
	u.change(harness.Binary, "TRUNCATE p1", "parted") // Format 2 has no partial copies.
	harness.ExpectRows(t, u.skein, storedFormat, "2")
	u.change(u.release, "ALTER TABLE t ADD c int DEFAULT 3", "")
	u.finish("3")
}

// On the data of release 0.3, a mirror has that release's types, and its format until the finalization.
func TestUpgradeOfFormat1(t *testing.T) {
	u := startUpgrade(t, harness.Unpack(t, "512b66b", "dev"), "text,4")
	u.change(harness.Binary, rewritePartitions, "parted,t")
	harness.ExpectRows(t, u.skein, storedFormat, "1")
	u.change(u.release, "ALTER TABLE t ADD c int DEFAULT 3", "")
	for _, flags := range []string{"--tables public.*", "--tables t --once --exclude-columns t.code", "--publication dba"} {
		u.launch(strings.Fields("--name gated --schema gated "+flags)...).AwaitRefusal("55000", "finalize")
	}
	u.finish("3")
}

// The definitions of this migration exceed the 1 MiB that a transaction may have before the finalization.
func TestALargeMigrationBeforeTheFinalization(t *testing.T) {
	t.Parallel()
	p := &pair{postgres: startPostgres(t), data: harness.Unpack(t, "512b66b", "dev"), addr: harness.FreePorts(t, 1)[0]}
	p.startSkein()
	var columns, tables, migration []string
	for i := range 300 {
		columns = append(columns, fmt.Sprintf("c%060d int", i))
	}
	for i := range 40 {
		p.sql(fmt.Sprintf("CREATE TABLE wide%d (id int PRIMARY KEY, %s)", i, strings.Join(columns, ", ")))
		tables = append(tables, fmt.Sprint("wide", i))
		migration = append(migration, fmt.Sprintf("ALTER TABLE wide%d ADD added int DEFAULT 1; INSERT INTO wide%[1]d VALUES (1)", i))
	}
	m := p.follow("--tables", strings.Join(tables, ","))
	p.sql(strings.Join(migration, "; "))
	for _, table := range tables {
		p.sameRows("SELECT count(*)::text FROM "+table, "SELECT count(*)::text FROM "+table)
	}
	harness.ExpectRows(t, p.skein, "SELECT count(*) FROM information_schema.columns WHERE column_name = 'added'", "40")
	steady(t, m)
}
