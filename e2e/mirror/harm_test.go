package mirror

import (
	"fmt"
	"syscall"
	"testing"

	"skein/e2e/internal/harness"
)

// setLockTimeout is far above the two seconds that the mirror may cost. The tests would keep a lock for ever.
const setLockTimeout = "SET lock_timeout = '20s'"

// bigTable exceeds the buffers of the sockets.
const (
	bigRows, bigWidth = 100_000, 416
	bigTable          = "CREATE TABLE big AS SELECT g AS id, 0 AS n, repeat(md5(g::text), 13) AS pad FROM generate_series(1, 100000) g"
	bigKey            = "ALTER TABLE big ADD PRIMARY KEY (id)"
	bigDigest         = "SELECT (id, n, md5(pad))::text FROM big"
)

func signal(t *testing.T, p *harness.Process, s syscall.Signal) {
	t.Helper()
	harness.NoError(t, p.Cmd.Process.Signal(s))
}

func TestNoDeadlockWithMigrations(t *testing.T) {
	for _, order := range [][2]string{{"t", "other"}, {"other", "t"}} {
		t.Run(order[0], func(t *testing.T) {
			p := startPair(t, oneTable, otherTable)
			app := p.session()
			app(setLockTimeout)
			// The mirror starts between the two statements of each migration.
			for i, flags := range [][]string{nil, nil, {"--recopy"}} {
				app(fmt.Sprintf("ALTER TABLE t ADD u%d uuid DEFAULT gen_random_uuid()", i))
				app(fmt.Sprintf("BEGIN; ALTER TABLE %s ADD c%d int", order[0], i))
				m := p.launch(append(flags, "--tables", "t,other")...)
				// A mirror that waits for the lock has then passed its only check for a deadlock, so the migration would be the victim.
				p.await("SELECT count(*) > 0 FROM pg_stat_activity WHERE application_name LIKE 'skein%'", "t")
				app("SELECT pg_sleep_for(2 * current_setting('deadlock_timeout')::interval)")
				app(fmt.Sprintf("ALTER TABLE %s ADD c%d int; COMMIT", order[1], i))
				p.follower = m
				p.settle("public")
				p.same("t", "other")
				m.Stop()
			}
			p.await("SELECT sum(deadlocks) FROM pg_stat_database", "0")
		})
	}
}

func TestNoWaitsDuringACopy(t *testing.T) {
	const mark = "ALTER TABLE big ALTER pad TYPE text USING CASE id WHEN 20000 THEN 'half' || 'way' ELSE pad END"
	for _, paused := range []string{"skein", "mirror"} {
		for _, c := range []struct {
			name, statement string
			first           bool
		}{
			{"alter in first copy", "ALTER TABLE big ALTER n TYPE bigint USING n + 1", true},
			{"index in first copy", "CREATE INDEX CONCURRENTLY ON other (n)", true},
			{"alter", "ALTER TABLE big ADD note text", false},
			{"truncate", "TRUNCATE big; INSERT INTO big VALUES (1, 1, '')", false},
			{"index", "CREATE INDEX CONCURRENTLY ON big (n)", false},
		} {
			t.Run(paused+"/"+c.name, func(t *testing.T) {
				p := startPair(t, bigTable, bigKey, otherTable)
				halfway := p.breakAt("halfway")
				var m *harness.Process
				if c.first {
					p.sql(mark)
					m = p.launch("--tables", "big,other")
				} else {
					m = p.follow("--tables", "big,other")
					p.sql(mark)
				}
				p.follower = m
				victim := map[string]*harness.Process{"skein": p.server.Process, "mirror": m}[paused]
				halfway(func() { signal(t, victim, syscall.SIGSTOP) })
				p.sql(setLockTimeout, c.statement, "ALTER TABLE other ADD note text", "UPDATE big SET n = 7 WHERE id = 1")
				signal(t, victim, syscall.SIGCONT)
				p.settle("public")
				p.sameRows(bigDigest, bigDigest)
				p.same("other")
			})
		}
	}
}

func TestShutdownWhileSkeinIsStuck(t *testing.T) {
	for name, stick := range map[string]func(*pair) (free func()){
		"hang": func(p *pair) func() {
			signal(p.t, p.server.Process, syscall.SIGSTOP)
			return func() { signal(p.t, p.server.Process, syscall.SIGCONT) }
		},
		"lock": func(p *pair) func() {
			c := p.asMirror()
			harness.MustExec(p.t, c, "BEGIN")
			harness.MustExec(p.t, c, "UPDATE t SET n = 0")
			return func() { harness.MustExec(p.t, c, "ROLLBACK") }
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := startPair(t, oneTable)
			p.follow("--tables", "t")
			free := stick(p)
			p.sql("UPDATE t SET n = 5")
			p.Stop("fast")
			p.Start()
			free()
			p.same("t")
		})
	}
}

func TestLostReplicaIdentity(t *testing.T) {
	p := startPair(t, oneTable, otherTable)
	m := p.follow("--tables", "t,other")
	for _, c := range [][2]string{{"REPLICA IDENTITY NOTHING", "REPLICA IDENTITY DEFAULT"}, {"DROP CONSTRAINT t_pkey", "REPLICA IDENTITY FULL"}} {
		p.sql("ALTER TABLE t " + c[0])
		p.awaitState("t", "failed")
		p.await("SELECT count(*) FROM pg_publication_tables WHERE tablename = 't'", "0")
		p.sql("UPDATE t SET n = n + 1; UPDATE other SET n = n + 1")
		p.same("other")
		p.sql("ALTER TABLE t " + c[1])
		p.same("t")
		p.awaitState("t", "following")
	}
	expectCopies(t, afterStart(m), "t")
}

func TestNeverASynchronousStandby(t *testing.T) {
	p := startPair(t, oneTable)
	for _, names := range []string{"*", `FIRST 1 (a, "Skein Mirror")`} {
		p.sql("ALTER SYSTEM SET synchronous_standby_names = '"+names+"'", "SELECT pg_reload_conf()")
		p.await("SHOW synchronous_standby_names", names)
		p.launch("--tables", "t").AwaitRefusal("synchronous_standby_names")
	}
	p.await(leftInSource, "0")
}
