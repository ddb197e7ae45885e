package mirror

import (
	"flag"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

var releaseBinary = flag.String("release", "", "a build of release 0.3, which TestUpgrade would otherwise make")

func TestUpgrade(t *testing.T) {
	release := *releaseBinary
	if release == "" {
		release = harness.BuildRelease(t, "512b66b")
	}
	t.Parallel()
	p := &pair{postgres: startPostgres(t), data: t.TempDir(), addr: harness.FreePorts(t, 1)[0]}
	p.sql(parted, `CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE PUBLICATION dba FOR TABLE parted;
		CREATE TABLE t (id int PRIMARY KEY, n int, m mood, code char(4), twice int GENERATED ALWAYS AS (n * 2) STORED); INSERT INTO t VALUES (1, 1, 'ok', 'ab')`)
	server := harness.StartProgram(t, release, "dev", "--data", p.data, "--flight", p.addr, "--http", "", "--disk-reserve", "none", "--log-level", "warn")
	harness.AwaitListener(t, p.addr)
	p.skein = harness.Dial(t, p.addr)
	harness.AwaitNodes(t, p.skein, 1)
	// run lets a program follow a change between writes. The rows are equal only while code has its padding.
	run := func(program, change, copies string, flags ...string) {
		t.Helper()
		const writes = "UPDATE t SET n = n + 1; UPDATE parted SET n = n + 1"
		p.sql(writes)
		m := harness.StartProgram(t, program, p.arguments(append(flags, "--tables", "t,parted"))...)
		p.follower = m
		p.same("t", "parted")
		m.AwaitLog(streaming)
		p.sql(change, writes)
		p.settle("public")
		p.same("t", "parted")
		m.Stop()
		expectCopies(t, m.Stderr.String(), copies)
		harness.ExpectRows(t, p.skein, "SELECT pg_typeof(m)::text, length(code) FROM t", "text,4")
	}
	const rewrite = "ALTER TABLE parted ALTER n TYPE int USING n + 1"
	const isFormer = `SELECT definition LIKE '%"Version":1,%' FROM skein_mirrors`
	run(release, "ALTER TABLE t ADD a int DEFAULT 1", "parted,t")
	run(harness.Binary, "ALTER TABLE t ADD b int DEFAULT 2", "")
	server.Stop()

	p.startSkein()
	run(release, "ALTER TYPE mood ADD VALUE 'fine'", "")
	run(harness.Binary, rewrite, "parted,t")
	harness.ExpectRows(t, p.skein, isFormer, "true")
	run(release, "ALTER TABLE t ADD c int DEFAULT 3", "")
	for _, flags := range []string{"--tables public.*", "--tables t --once --exclude-columns t.code", "--publication dba"} {
		p.launch(strings.Fields("--name gated --schema gated "+flags)...).AwaitRefusal("55000", "finalize")
	}

	harness.MustExec(t, p.skein, "CALL skein.finalize_upgrade()")
	run(harness.Binary, "ALTER TABLE t DROP a", "")
	harness.ExpectRows(t, p.skein, isFormer, "false")
	harness.Refused(t, p.skein, "DELETE FROM t", "55000")
	harness.StartProgram(t, release, p.arguments([]string{"--tables", "t,parted"})...).AwaitRefusal()
	run(harness.Binary, rewrite, "parted")
	run(harness.Binary, "SELECT 1", "parted,t", "--recopy")
	p.verify(0, nil, `"t": equal`, `"parted": equal`)
}
