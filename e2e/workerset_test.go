package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"skein/e2e/internal/harness"
	"skein/flightproto"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/internal/testing/testtier"
)

const setPassword = "a password of the set"

// workerSet is workers that run one command line and differ by their ordinal, with a gateway.
type workerSet struct {
	t        *testing.T
	dir      string
	size     int
	ports    [3]string // the patterns of Raft, Flight and HTTP
	secured  bool
	settings []string // of the workers that start next
	workers  map[int]*harness.Process
	gateway  string
	health   string // of the gateway
}

// planSet starts only the gateway. A secured set has TLS, a secret and users.
func planSet(t *testing.T, size int, secured bool) *workerSet {
	t.Helper()
	s := &workerSet{t: t, dir: t.TempDir(), size: size, secured: secured, workers: map[int]*harness.Process{}, settings: []string{"--init-if-empty"}}
	for i := range s.ports {
		s.ports[i] = harness.PortPattern(t)
	}
	ports := harness.FreePorts(t, 2)
	s.gateway, s.health = ports[0], ports[1]
	args := []string{"gateway", "--workers", s.seeds(), "--flight", s.gateway, "--http", s.health, "--log-level", "warn"}
	if secured {
		s.run("admin", "certs", s.dir, "--cluster", "set", "--host", "127.0.0.1")
		password := harness.PasswordFile(t, setPassword)
		s.settings = append(s.settings, "--first-user", "ann", "--first-password-file", password, "--backup-user", "saver", "--backup-password-file", password)
		args = append(args, "--auth", "users", "--tls-cert", s.dir+"/server/tls.crt", "--tls-key", s.dir+"/server/tls.key")
	}
	harness.Start(t, append(args, s.credentials("gateway")...)...)
	return s
}

func (s *workerSet) run(args ...string) string {
	s.t.Helper()
	out, errs, code := harness.Command(s.t, "", args...)
	if code != 0 {
		s.t.Fatalf("skein %s: %s%s", strings.Join(args, " "), out, errs)
	}
	return out
}

func (s *workerSet) credentials(folder string) []string {
	if !s.secured {
		return nil
	}
	folder = filepath.Join(s.dir, folder)
	return []string{"--node-tls-ca", folder + "/ca.crt", "--node-tls-cert", folder + "/tls.crt", "--node-tls-key", folder + "/tls.key", "--cluster-secret", "the secret of this set"}
}

func withOrdinal(pattern string, ordinal int) string {
	return strings.ReplaceAll(pattern, "{ordinal}", fmt.Sprint(ordinal))
}

func (s *workerSet) seeds() string {
	return withOrdinal(s.ports[1], 0) + "," + withOrdinal(s.ports[1], 1) + "," + withOrdinal(s.ports[1], 2)
}

func (s *workerSet) data(ordinal int) string { return fmt.Sprint(s.dir, "/data-", ordinal) }

func (s *workerSet) start(ordinals ...int) { s.startWith(harness.Binary, ordinals...) }

func (s *workerSet) startWith(program string, ordinals ...int) {
	for _, n := range ordinals {
		s.workers[n] = harness.StartProgram(s.t, program, slices.Concat([]string{
			"worker", "--cluster", "set", "--ordinal", fmt.Sprint("skein-worker-", n), "--set-size", fmt.Sprint(s.size),
			"--data", s.dir + "/data-{ordinal}", "--raft", s.ports[0], "--advertise", s.ports[1], "--http", s.ports[2],
		}, s.credentials("worker"), s.settings)...)
	}
}

func (s *workerSet) kill(ordinals ...int) {
	for _, n := range ordinals {
		s.workers[n].Kill()
	}
}

// lose kills workers and takes their volumes away.
func (s *workerSet) lose(ordinals ...int) {
	s.kill(ordinals...)
	for _, n := range ordinals {
		harness.NoError(s.t, os.RemoveAll(s.data(n)+".lost"))
		harness.NoError(s.t, os.Rename(s.data(n), s.data(n)+".lost"))
	}
}

// bringBack kills a worker and gives it the volume that it has lost.
func (s *workerSet) bringBack(ordinal int) {
	s.kill(ordinal)
	harness.NoError(s.t, os.RemoveAll(s.data(ordinal)))
	harness.NoError(s.t, os.Rename(s.data(ordinal)+".lost", s.data(ordinal)))
}

func (s *workerSet) awaitReady(ordinals ...int) {
	s.t.Helper()
	for _, n := range ordinals {
		harness.AwaitReady(s.t, withOrdinal(s.ports[2], n))
	}
}

func (s *workerSet) awaitWaiting(ordinal int, texts ...string) {
	s.t.Helper()
	harness.AwaitUnready(s.t, withOrdinal(s.ports[2], ordinal), texts...)
}

func (s *workerSet) dial(user string) *client.Client {
	s.t.Helper()
	harness.AwaitReady(s.t, s.health)
	if !s.secured {
		return harness.Dial(s.t, s.gateway)
	}
	return harness.DialAs(s.t, s.gateway, client.Access{CA: s.dir + "/server/ca.crt", User: user, Password: setPassword})
}

func (s *workerSet) scaling(workers int, more ...string) []string {
	return slices.Concat([]string{"admin", "cluster", "scale", "--workers", fmt.Sprint(workers), "--worker", s.seeds()}, s.credentials("gateway"), more)
}

// write inserts rows into table t until the function that it returns is called. That one checks
// that all acknowledged rows are there.
func (s *workerSet) write() (check func()) {
	c := s.dial("ann")
	ctx, stop := context.WithCancel(context.Background())
	var acknowledged []string
	var writing sync.WaitGroup
	writing.Go(func() {
		for id := 1_000_000; ctx.Err() == nil; id++ {
			if _, err := c.Exec(ctx, fmt.Sprintf("INSERT INTO t VALUES (%d)", id)); err == nil {
				acknowledged = append(acknowledged, fmt.Sprint(id))
			}
		}
	})
	s.t.Cleanup(func() {
		stop()
		writing.Wait()
	})
	return func() {
		s.t.Helper()
		stop()
		writing.Wait()
		var rows []string
		harness.Eventually(s.t, "reading the rows", func(ctx context.Context) (err error) {
			rows, err = harness.Query(ctx, c, "SELECT id FROM t WHERE id >= 1000000 ORDER BY id")
			return err
		})
		if len(acknowledged) == 0 {
			s.t.Fatal("no write was acknowledged")
		}
		for _, id := range acknowledged {
			if _, found := slices.BinarySearch(rows, id); !found {
				s.t.Fatalf("row %s was acknowledged, and is gone", id)
			}
		}
	}
}

// fillSet creates table t with 1,000 rows.
func fillSet(t *testing.T, c *client.Client) {
	t.Helper()
	harness.MustCreate(t, c, "CREATE TABLE t (id BIGINT PRIMARY KEY) WITH (tablets = 3)")
	harness.Eventually(t, "filling the table", func(ctx context.Context) error {
		_, err := c.Exec(ctx, "INSERT INTO t SELECT * FROM generate_series(1, 1000) ON CONFLICT DO NOTHING")
		return err
	})
}

const (
	setRows     = "SELECT count(*) FROM t WHERE id <= 1000"
	setStates   = "SELECT state, count(*) FROM skein.nodes GROUP BY state ORDER BY state"
	setReplicas = "SELECT count(*) FROM skein.replicas r JOIN skein.nodes n USING (node_id) JOIN skein.ranges g USING (tablet_id) WHERE g.table_name = 't' AND n.state = 'active'"
)

func TestSetFoundsItselfAndReplacesItsFounder(t *testing.T) {
	t.Parallel()
	s := planSet(t, 3, true)
	s.start(0, 1)
	s.awaitWaiting(0, "needs all 3 workers to say that they are empty", withOrdinal(s.ports[1], 2))
	s.start(2)
	s.awaitReady(0, 1, 2)
	c := s.dial("ann")
	fillSet(t, c)
	harness.AwaitAnswer(t, c, setReplicas, "9")

	s.lose(0)
	s.start(0)
	s.awaitReady(0)
	s.kill(1) // A ready worker must be able to stand in at once.
	harness.ExpectAnswer(t, c, setRows, "1000")
	harness.MustCreate(t, c, "CREATE TABLE after (id BIGINT)")
	harness.AwaitAnswer(t, c, "SELECT node_id FROM skein.nodes WHERE state = 'removed'", "1")
	harness.MustExec(t, c, "ALTER TABLE after ENABLE ROW LEVEL SECURITY")
	s.run("backup", t.TempDir(), "--addr", s.gateway, "--tls-ca", s.dir+"/server/ca.crt", "--user", "saver", "--password-file", harness.PasswordFile(t, setPassword))
}

func TestSetGrowsShrinksAndGrowsAgain(t *testing.T) {
	testtier.LongSequential(t)
	s := planSet(t, 3, true)
	s.start(0, 1, 2)
	s.awaitReady(0, 1, 2)
	c := s.dial("ann")
	fillSet(t, c)
	harness.MustExec(t, c, "CALL skein.set_setting('meta_voters', '5')")
	check := s.write()

	s.run(s.scaling(5)...)
	s.size = 5
	s.start(3, 4)
	s.workers[3].AwaitLog("joined the cluster")
	s.kill(3)
	s.start(3)
	s.awaitReady(3, 4)
	harness.AwaitAnswer(t, c, "SELECT count(*) FROM skein.nodes WHERE state = 'active' AND meta_role <> 'follower' AND tablets > 0", "5")

	if _, errs, code := harness.Command(t, "", s.scaling(2, "--from", "5")...); code != harness.ExitFailure || !strings.Contains(errs, "table public.t has 3 replicas") {
		t.Fatalf("scaling to 2 ends with %d: %s", code, errs)
	}
	harness.ExpectAnswer(t, c, "SELECT count(*) FROM skein.nodes WHERE state = 'active'", "5")

	interrupted := harness.Start(t, s.scaling(3)...)
	<-interrupted.Lines
	interrupted.Kill()
	s.kill(4)
	s.start(4)
	s.run(s.scaling(3)...)
	s.run(s.scaling(3)...)
	s.kill(4)
	s.start(4)
	s.awaitWaiting(4, "was removed", "scaled to 3 workers")
	s.awaitWaiting(3, "was removed", "scaled to 3 workers")
	s.lose(3)
	s.start(3)
	s.awaitWaiting(3, "is empty", "scaled to 3 workers")
	s.kill(3, 4)
	harness.AwaitAnswer(t, c, "SELECT count(*) FROM skein.nodes WHERE state <> 'removed'", "3")

	s.workers[0].Stop() // A restart drains nothing, and the three that remain have all votes.
	harness.MustCreate(t, c, "CREATE TABLE meanwhile (id BIGINT)")
	s.start(0)
	s.awaitReady(0)

	s.run(s.scaling(5)...)
	s.start(3, 4)
	s.awaitReady(3, 4)
	s.workers[4].AwaitLog("emptied the data directory")
	harness.AwaitAnswer(t, c, "SELECT count(*) FROM skein.nodes WHERE state = 'active' AND reachable", "5")
	check()
	harness.ExpectAnswer(t, c, setRows, "1000")
}

func TestSetReplacesEveryWorkerInTurn(t *testing.T) {
	testtier.LongSequential(t)
	s := planSet(t, 3, false)
	s.start(0, 1, 2)
	c := s.dial("")
	fillSet(t, c) // as soon as the gateway is ready
	harness.AwaitAnswer(t, c, setReplicas, "9")
	harness.MustExec(t, c, "CREATE TABLE dropped AS SELECT * FROM t")
	harness.MustExec(t, c, "DROP TABLE dropped")
	harness.MustExec(t, c, "CREATE TEMPORARY TABLE scratch AS SELECT * FROM t")
	check := s.write()
	for _, ordinal := range []int{1, 0, 2} {
		s.lose(ordinal)
		s.start(ordinal)
		if ordinal == 0 { // The replacement loses its volume too, before it has any replica.
			s.workers[0].AwaitLog("in place of the former node")
			s.kill(0)
			harness.NoError(t, os.RemoveAll(s.data(0)))
			s.start(0)
		}
		s.awaitReady(ordinal)
	}
	check()
	harness.AwaitAnswer(t, c, setStates, "active,3 removed,4")
	harness.AwaitAnswer(t, c, setReplicas, "9")
	harness.MustExec(t, c, "UNDROP TABLE dropped")
	harness.ExpectAnswer(t, c, "SELECT (SELECT count(*) FROM dropped), (SELECT count(*) FROM scratch)", "1000,1000")

	s.bringBack(2)
	s.start(2)
	s.awaitWaiting(2, "was removed as lost")
	if _, err := os.Stat(s.data(2) + "/store"); err != nil {
		t.Errorf("the data of a node that was never drained is gone: %v", err)
	}
	harness.ExpectAnswer(t, c, setRows, "1000")
}

// A volume is lost while tablets split and move, and two at once in a set of five.
func TestSetReplacesWorkersDuringJobs(t *testing.T) {
	testtier.LongSequential(t)
	s := planSet(t, 5, false)
	s.start(0, 1, 2, 3, 4)
	s.awaitReady(0, 1, 2, 3, 4)
	c := s.dial("")
	harness.MustExec(t, c, "CALL skein.set_setting('meta_voters', '5')")
	harness.MustCreate(t, c, "CREATE TABLE t (id BIGINT PRIMARY KEY) WITH (tablets = 2, replicas = 5)")
	harness.MustExec(t, c, "INSERT INTO t SELECT * FROM generate_series(1, 200000)")
	harness.AwaitAnswer(t, c, "SELECT count(*) FROM skein.nodes WHERE meta_role <> 'follower'", "5")
	tablets, err := harness.Query(harness.Context(t), c, "SELECT tablet_id FROM skein.ranges WHERE table_name = 't'")
	harness.NoError(t, err)
	check := s.write()
	split := harness.Start(t, "admin", "split", tablets[0], "--addr", s.gateway)
	harness.AwaitAnswer(t, c, "SELECT count(*) > 0 FROM skein.jobs WHERE kind = 'split'", "true")
	s.lose(0, 3)
	s.start(0, 3)
	harness.AwaitAnswer(t, c, "SELECT count(*) > 0 FROM skein.jobs WHERE kind = 'move'", "true")
	s.lose(3)
	s.start(3)
	s.awaitReady(0, 3)
	split.Kill()
	check()
	harness.AwaitAnswer(t, c, "SELECT count(*) FROM skein.jobs WHERE state = 'running'", "0")
	harness.AwaitAnswer(t, c, "SELECT ("+setReplicas+") = 5 * count(*) FROM skein.ranges WHERE table_name = 't'", "true")
	harness.ExpectAnswer(t, c, "SELECT count(*) FROM t WHERE id <= 200000", "200000")
}

func TestSetWaitsWhenDataIsAtStake(t *testing.T) {
	testtier.LongSequential(t)
	s := planSet(t, 3, false)
	s.settings = nil
	s.start(0, 1, 2)
	s.awaitWaiting(0, "only init_if_empty founds")
	s.kill(0)
	s.settings = []string{"--init-if-empty"}
	s.start(0)
	s.awaitReady(0, 1, 2)
	c := s.dial("")
	fillSet(t, c)

	// Two volumes are lost, and the third worker is down at first.
	s.kill(2)
	s.lose(0, 1)
	s.start(0, 1)
	s.awaitWaiting(0, "no worker of the cluster answers", withOrdinal(s.ports[1], 2))
	s.start(2)
	s.awaitWaiting(0, "no majority", "skein admin recover")
	s.awaitWaiting(1, "no majority")
	s.run(s.scaling(3, "--from", "3", "--timeout", "1s")...)
	if _, errs, code := harness.Command(t, "", s.scaling(2, "--from", "3", "--timeout", "1s")...); code != harness.ExitFailure {
		t.Fatalf("shrinking without a majority ends with %d: %s", code, errs)
	}
	s.bringBack(1)
	s.start(1)
	s.awaitReady(0, 1, 2)
	harness.ExpectAnswer(t, c, setRows, "1000")

	// A table's only replica is lost.
	harness.MustCreate(t, c, "CREATE TABLE single (id BIGINT PRIMARY KEY) WITH (tablets = 3, replicas = 1)")
	harness.AwaitAnswer(t, c, "SELECT count(DISTINCT node_id) FROM skein.replicas JOIN skein.ranges USING (tablet_id) WHERE table_name = 'single'", "3")
	s.lose(2)
	s.start(2)
	s.awaitWaiting(2, "table public.single has no majority", "drop the table")
	harness.Eventually(t, "dropping the table", func(ctx context.Context) error {
		_, err := c.Exec(ctx, "DROP TABLE IF EXISTS single")
		return err
	})
	s.awaitReady(2)

	// Two volumes are lost for good.
	lost, err := harness.Query(harness.Context(t), c, "SELECT node_id FROM skein.nodes WHERE state = 'active' AND flight_address <> '"+withOrdinal(s.ports[1], 2)+"'")
	harness.NoError(t, err)
	s.lose(0, 1)
	s.start(0, 1)
	s.workers[2].Stop()
	s.run("admin", "recover", s.data(2), "--lost", strings.Join(lost, ","), "--confirm")
	s.start(2)
	s.awaitReady(0, 1, 2)
	harness.ExpectAnswer(t, c, setRows, "1000")
	harness.AwaitAnswer(t, c, setReplicas, "9")
}

func TestSetOfOneGrowsToThree(t *testing.T) {
	testtier.LongSequential(t)
	s := planSet(t, 1, false)
	s.start(0)
	c := s.dial("")
	fillSet(t, c)
	s.run(s.scaling(1, "--from", "1")...)
	s.size = 3
	s.start(1, 2)
	s.awaitWaiting(2, "scaled to 1 workers")
	s.run(s.scaling(3, "--from", "1")...)
	s.awaitReady(1, 2)
	harness.AwaitAnswer(t, c, "SELECT count(*) FROM skein.nodes WHERE meta_role <> 'follower'", "3")
	if _, errs, code := harness.Command(t, "", s.scaling(1)...); code != harness.ExitFailure || !strings.Contains(errs, "the meta group needs 3") {
		t.Fatalf("scaling to 1 ends with %d: %s", code, errs)
	}
	harness.ExpectAnswer(t, c, setRows, "1000")
}

// The only voter of the meta group is removed by hand, and then one of two.
func TestRemovedVotersLeaveAQuorum(t *testing.T) {
	testtier.LongSequential(t)
	for _, size := range []int{2, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			s := planSet(t, size, true)
			all := []int{0, 1, 2}[:size]
			s.start(all...)
			s.awaitReady(all...)
			c := s.dial("ann")
			harness.MustCreate(t, c, "CREATE TABLE t (id BIGINT PRIMARY KEY) WITH (tablets = 2, replicas = 1)")
			harness.MustExec(t, c, "INSERT INTO t SELECT * FROM generate_series(1, 1000)")
			last := size - 1
			for ordinal := range last {
				node, err := harness.Query(harness.Context(t), c, "SELECT node_id FROM skein.nodes WHERE flight_address = '"+withOrdinal(s.ports[1], ordinal)+"'")
				harness.NoError(t, err)
				harness.MustExec(t, c, fmt.Sprintf("CALL skein.drain_node(%s); CALL skein.remove_node(%[1]s)", node[0]))
				s.kill(ordinal)
			}
			s.kill(last)
			s.start(last)
			s.awaitReady(last)
			harness.MustCreate(t, c, "CREATE TABLE after (id BIGINT)")
			harness.AwaitAnswer(t, c, setRows, "1000")

			notes := filepath.Join(s.data(0), "notes")
			harness.NoError(t, os.WriteFile(notes, nil, 0o600))
			s.start(0)
			s.awaitWaiting(0, "was removed", "notes", "move it elsewhere")
			harness.NoError(t, os.Remove(notes))
			s.workers[0].AwaitLog("joined the cluster")
		})
	}
}

// A name may lead to another worker for a while, when that one has got a former IP address.
func TestSetEndsMisdirectedConnections(t *testing.T) {
	testtier.LongSequential(t)
	s := planSet(t, 2, false)
	s.start(0, 1)
	s.awaitReady(0, 1)
	var dials atomic.Int32
	conn, err := flightproto.Dial(withOrdinal(s.ports[1], 1), grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		if dials.Add(1) == 1 {
			address = withOrdinal(s.ports[1], 0)
		}
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}))
	harness.NoError(t, err)
	harness.Eventually(t, "reaching the worker", func(ctx context.Context) error {
		_, err := conn.Meta(ctx, metastore.CallVersion, []byte("{}"), nil)
		return err
	})
	if harness.NoError(t, conn.Close()); dials.Load() < 2 {
		t.Error("the wrong worker has answered")
	}
}

func TestUpgradeFromReleaseToASet(t *testing.T) {
	testtier.LongSequential(t)
	old, s := harness.BuildRelease(t, harness.LastRelease), planSet(t, 4, false)
	var members []string
	for n := range 3 {
		members = append(members, fmt.Sprintf("%d=%s/%s", n+1, withOrdinal(s.ports[0], n), withOrdinal(s.ports[1], n)))
	}
	startOld := func(n int) {
		s.workers[n] = harness.StartProgram(t, old, "worker", "--cluster", "set", "--node-id", fmt.Sprint(n+1), "--members", strings.Join(members, ","),
			"--init-if-empty", "--data", s.data(n), "--http", withOrdinal(s.ports[2], n), "--disk-reserve", "none")
	}
	roll := func(start func(int)) {
		for n := range 3 {
			s.workers[n].Stop()
			start(n)
			s.awaitReady(n)
		}
	}
	startNew := func(n int) { s.start(n) }
	for n := range 3 {
		startOld(n)
	}
	s.awaitReady(0, 1, 2)
	c := s.dial("")
	fillSet(t, c)

	roll(startNew)
	roll(startOld)
	harness.ExpectAnswer(t, c, setRows, "1000")

	roll(startNew)
	s.start(3)
	s.awaitReady(3)
	s.run("admin", "upgrade", "finalize", "--addr", s.gateway)
	s.run(s.scaling(3)...)
	s.lose(1)
	s.start(1)
	s.awaitReady(1)
	harness.AwaitAnswer(t, c, setStates, "active,3 removed,2")
	harness.ExpectAnswer(t, c, setRows, "1000")
}
