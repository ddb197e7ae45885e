package mirror

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const oneTable = "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 1), (2, 2)"

const otherTable = "CREATE TABLE other (id int PRIMARY KEY, n int); INSERT INTO other VALUES (1, 1)"

func TestRefusals(t *testing.T) {
	p := startPair(t, oneTable, parted, `CREATE TABLE bare (n int); CREATE VIEW v AS SELECT 1; CREATE UNLOGGED TABLE u (id int PRIMARY KEY);
		CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child () INHERITS (parent); CREATE TABLE taken (id int PRIMARY KEY);
		CREATE TABLE loose (id int) PARTITION BY HASH (id); CREATE SCHEMA s; CREATE TABLE s.t (id int PRIMARY KEY)`)
	harness.MustExec(t, p.skein, "CREATE TABLE taken AS SELECT 7 AS mine")
	for flags, want := range map[string]string{
		"--tables t,bare": "REPLICA IDENTITY FULL", "--tables v": "not a table", "--tables u": "unlogged", "--tables parent": "inherit",
		"--tables loose": "partitioned", "--tables parted,p0": "its partition", "--tables nope": "no table", "--tables t --text t.x": "no column",
		"--tables taken": "does not belong", "--tables taken --recopy": "does not belong", "--tables taken --once": "does not belong",
		"--tables t,s.t --schema one": "two tables", "--tables t --name A": "--name", "--drop": "no mirror", "--once": "--tables",
	} {
		p.launch(strings.Fields(flags)...).AwaitRefusal(want)
	}
	p.await(leftInSource, "0")
	harness.ExpectRows(t, p.skein, "SELECT * FROM taken", "7")
	wrong := strings.Replace(p.URL(), password, password+"x", 1)
	if _, stderr, code := harness.Command(t, "", "mirror", wrong, "--addr", p.addr, "--tables", "t"); code == 0 || strings.Contains(stderr, password) || !strings.Contains(stderr, "28P01") {
		t.Errorf("a wrong password gives %d: %s", code, stderr)
	}
}

func TestOnce(t *testing.T) {
	p := startPair(t, oneTable, "CREATE TABLE bare (n int); CREATE TABLE hidden (n int); ALTER TABLE hidden ENABLE ROW LEVEL SECURITY",
		"CREATE USER reader PASSWORD '"+password+"'; GRANT SELECT ON t, bare, hidden TO reader")
	once := func(flags ...string) *harness.Process {
		url := strings.Replace(p.URL(), "//postgres", "//reader", 1)
		m := harness.Start(t, append([]string{"mirror", url, "--addr", p.addr, "--once"}, flags...)...)
		<-m.Exited
		return m
	}
	harness.NoError(t, once("--tables", "bare").Err)
	harness.NoError(t, once("--tables", "t").Err)
	p.same("t", "bare")
	p.sql("UPDATE t SET n = 5")
	once("--tables", "t").AwaitRefusal("--recopy")
	harness.NoError(t, once("--tables", "t", "--recopy").Err)
	p.same("t")
	p.awaitState("t", "copied")
	once("--tables", "hidden").AwaitRefusal("row-level security")
	p.await(leftInSource, "0")
	p.awaitTables("bare", "t")
	harness.MustExec(t, p.skein, "DELETE FROM t")
}

func TestUsersWithFewPrivileges(t *testing.T) {
	p := startPair(t, oneTable, "CREATE USER app REPLICATION PASSWORD '"+password+"'; ALTER TABLE t OWNER TO app; GRANT CREATE ON DATABASE postgres TO app")
	harness.MustExec(t, p.skein, "CREATE USER root SUPERUSER PASSWORD 'long enough'; CREATE USER etl PASSWORD 'long enough'; CREATE SCHEMA pg; GRANT USAGE, CREATE ON SCHEMA pg TO etl")
	p.server.Stop()
	harness.StartDev(t, p.data, "--flight", p.addr, "--auth", "users")
	p.skein = harness.DialAs(t, p.addr, client.Access{User: "root", Password: "long enough"})
	command := []string{"mirror", strings.Replace(p.URL(), "//postgres", "//app", 1), "--addr", p.addr, "--schema", "pg",
		"--user", "etl", "--password-file", harness.PasswordFile(t, "long enough")}
	m := harness.Start(t, append(command, "--tables", "t")...)
	m.AwaitLog("following ")
	p.sql("UPDATE t SET n = 9; ALTER TABLE t ADD a int DEFAULT 1")
	p.sameRows("SELECT t::text FROM t", "SELECT t::text FROM pg.t")
	m.Stop()
	if _, stderr, code := harness.Command(t, "", append(command, "--drop")...); code != 0 {
		t.Fatal(stderr)
	}
	p.await(leftInSource, "0")
}

func TestOneMirrorPerName(t *testing.T) {
	p, other := startPair(t, oneTable), startAnotherPair(t, oneTable)
	m := p.follow("--tables", "t")
	p.launch("--tables", "t").AwaitRefusal("another process")
	p.launch("--drop").AwaitRefusal("another process")
	other.launch("--tables", "t", "--addr", p.addr).AwaitRefusal("but the source is")
	m.Stop()
	p.launch("--tables", "t", "--addr", other.addr).AwaitRefusal("belongs to another mirror")
	p.launch("--tables", "t,u").AwaitRefusal("no table")
	p.launch("--tables", "t", "--once", "--recopy").AwaitRefusal("abandon")
	p.succeed("--drop")
	p.await(leftInSource, "0")
	p.same("t")
	p.launch("--tables", "t").AwaitRefusal("does not belong")
}

func TestLostSlot(t *testing.T) {
	p := startPair(t, oneTable)
	p.follow("--tables", "t").Stop()
	p.await("SELECT active FROM pg_replication_slots WHERE NOT temporary", "f")
	p.sql("SELECT pg_drop_replication_slot('skein_mirror_main')", "UPDATE t SET n = 3")
	p.launch("--tables", "t").AwaitRefusal("no longer exists", "--recopy")
	p.follow("--tables", "t", "--recopy").Stop()
	p.same("t")
	p.sql("ALTER SYSTEM SET max_slot_wal_keep_size = 0", "SELECT pg_reload_conf()")
	for range 3 {
		p.sql("UPDATE t SET n = n + 1", "SELECT pg_switch_wal()", "CHECKPOINT")
	}
	p.await("SELECT wal_status FROM pg_replication_slots", "lost")
	p.launch("--tables", "t").AwaitRefusal("invalidated")
}

func TestBackupAndRestore(t *testing.T) {
	p := startPair(t, oneTable)
	skein := func(args ...string) {
		if _, stderr, code := harness.Command(t, "", append(args, "--addr", p.addr)...); code != 0 {
			t.Fatal(stderr)
		}
	}
	backup := t.TempDir() + "/backup"
	restore := func() {
		p.server.Kill()
		p.data = t.TempDir()
		p.startSkein()
		skein("restore", backup)
		harness.ExpectRows(t, p.skein, "SELECT cluster_id <> '', strpos(definition, cluster_id) FROM skein.cluster, skein_mirrors", "true,0")
	}
	p.follow("--tables", "t").Stop()
	skein("backup", backup)
	restore()
	p.sql("UPDATE t SET n = 3")
	m := p.follow("--tables", "t")
	p.same("t")
	p.await("SELECT confirmed_flush_lsn >= '"+p.sql("SELECT pg_current_wal_flush_lsn()")[0]+"' FROM pg_replication_slots", "t")
	m.Stop()
	restore()
	p.launch("--tables", "t").AwaitRefusal("older backup")
	p.follow("--tables", "t", "--recopy")
	p.same("t")
}

func TestTableReplacedInSkein(t *testing.T) {
	p := startPair(t, oneTable)
	m := p.follow("--tables", "t")
	m.Stop()
	harness.MustExec(t, p.skein, "ALTER TABLE t RESET (mirror); DROP TABLE t; CREATE TABLE t (id int PRIMARY KEY, n int)")
	p.launch("--tables", "t", "--recopy").AwaitRefusal("does not belong")
	harness.ExpectRows(t, p.skein, "SELECT count(*) FROM t", "0")
}

func TestMissingRowIsNoticed(t *testing.T) {
	p := startPair(t, oneTable, otherTable)
	m := p.follow("--tables", "t,other")
	harness.MustExec(t, p.asMirror(), "DELETE FROM t WHERE id = 1")
	p.sql("DELETE FROM t; UPDATE other SET n = 3")
	m.AwaitLog("no longer matches")
	p.same("other")
}

func TestDroppedPublication(t *testing.T) {
	p := startPair(t, oneTable)
	m := p.follow("--tables", "t")
	p.sql("DROP PUBLICATION skein_mirror_main", "UPDATE t SET n = 3")
	m.AwaitRefusal("publication", "--recopy")
	p.follow("--tables", "t", "--recopy")
	p.same("t")
}

func TestIdleTablesAndLag(t *testing.T) {
	p := startPair(t, oneTable)
	address := harness.FreePorts(t, 1)[0]
	p.follow("--tables", "t", "--metrics", address)
	end := p.sql("CREATE TABLE busy AS SELECT generate_series(1, 100000)", "SELECT pg_current_wal_flush_lsn()")[0]
	p.await("SELECT confirmed_flush_lsn >= '"+end+"' FROM pg_replication_slots WHERE NOT temporary", "t")
	awaitLag := func(holds func(float64) bool) {
		harness.Eventually(t, "the lag", func(context.Context) error {
			response, err := http.Get("http://" + address + "/metrics")
			harness.NoError(t, err)
			defer response.Body.Close()
			body, err := io.ReadAll(response.Body)
			harness.NoError(t, err)
			lag, err := strconv.ParseFloat(string(regexp.MustCompile(`skein_mirror_lag_seconds\{mirror="main"\} (\S+)`).FindSubmatch(body)[1]), 64)
			if err == nil && !holds(lag) {
				err = fmt.Errorf("it is %g", lag)
			}
			return err
		})
	}
	p.Stop("fast") // This waits for the mirror's confirmation.
	awaitLag(func(lag float64) bool { return lag > 3 })
	p.Start()
	awaitLag(func(lag float64) bool { return lag < 2 })
}
