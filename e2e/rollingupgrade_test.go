package e2e

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/base/compat"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// linkVersion links the program with another compatibility version. A later one passes the gate compat.Rehearsal.
func linkVersion(t *testing.T, version int) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "skein")
	harness.NoError(t, harness.Build(program, fmt.Sprintf("-X skein/internal/base/compat.version=%d", version)))
	return program
}

// mustRun runs a command of a build to its end.
func mustRun(t *testing.T, program string, args ...string) {
	t.Helper()
	p := harness.StartProgram(t, program, args...)
	if <-p.Exited; p.Err != nil {
		t.Fatalf("%v: %v", args, p.Err)
	}
}

// refusesDirectory checks that a command of a build fails with a text, and changes no file of a directory.
func refusesDirectory(t *testing.T, program, dir, text string, args ...string) {
	t.Helper()
	before := fileSums(t, dir)
	harness.StartProgram(t, program, args...).AwaitRefusal(text)
	if !maps.Equal(before, fileSums(t, dir)) {
		t.Errorf("%v has changed the directory", args)
	}
}

// hasGatedEntries reports whether the Raft log of a stopped worker has an entry behind compat.Rehearsal.
func hasGatedEntries(t *testing.T, dir string) bool {
	t.Helper()
	for path := range fileSums(t, filepath.Join(dir, "raft")) {
		data, err := os.ReadFile(path)
		if harness.NoError(t, err); bytes.Contains(data, []byte("\xffrehearsal")) {
			return true
		}
	}
	return false
}

// failingOver returns the sessions of clients that know all gateways. They turn to the next one at
// BEGIN, and repeat no other statement. Every error fails the test, except for the tolerated states.
func failingOver(f *harness.Cluster, tolerated ...sqlstate.Code) func(runSQL) runSQL {
	sessions := 0
	return func(runSQL) runSQL {
		sessions++
		g := dialAny(f, sessions)
		return func(statement string) (rows []string, err error) {
			ctx, cancel := context.WithTimeout(context.Background(), harness.Timeout)
			defer cancel()
			query := func(ctx context.Context, c *client.Client) error {
				rows, err = harness.Query(ctx, c, statement)
				return err
			}
			if !strings.HasPrefix(statement, "BEGIN") {
				err = query(ctx, g.clients[g.at])
			} else {
				g.at = (g.at + 1) % len(g.clients)
				err = g.do(ctx, func(ctx context.Context, c *client.Client) error {
					err := query(ctx, c)
					if harness.SQLState(err) == string(sqlstate.SessionExpired) {
						// The gateway has restarted. If it had refused a BEGIN, that aborted transaction is still open.
						if _, err = harness.Query(ctx, c, "ROLLBACK"); err == nil {
							err = query(ctx, c)
						}
					}
					if strings.Contains(fmt.Sprint(err), "the gateway is stopping") {
						return errNoReply
					}
					return err
				})
			}
			if err != nil && !slices.Contains(tolerated, sqlstate.Code(harness.SQLState(err))) {
				f.T.Errorf("%s: %v", statement, err)
			}
			return rows, err
		}
	}
}

// rollingUpgrade is a cluster under load.
type rollingUpgrade struct {
	*harness.Cluster
	loads []*txnLoad
}

// replace restarts processes with a build, as the manual says. Gateways are counted after the workers.
func (u *rollingUpgrade) replace(program string, processes ...int) {
	u.T.Helper()
	u.Program = program
	for _, i := range processes {
		if gateway := i - len(u.Workers); gateway >= 0 {
			u.Gateways[gateway].Stop()
			u.StartGateway(gateway)
		} else {
			u.Workers[i].Stop()
			u.StartWorker(i)
		}
		harness.AwaitReady(u.T, u.Healths[i])
	}
}

// lead has a worker, counted from 1, lead its tablets and so write their log entries.
func (u *rollingUpgrade) lead(node int) {
	u.T.Helper()
	c := u.client()
	tablets, err := harness.Query(harness.Context(u.T), c, fmt.Sprintf("SELECT tablet_id FROM skein.ranges WHERE table_name LIKE 'own%%' AND replica_nodes LIKE '%%%d%%'", node))
	if err != nil || len(tablets) == 0 {
		u.T.Fatalf("worker %d has tablets %v: %v", node, tablets, err)
	}
	for _, tablet := range tablets {
		harness.Eventually(u.T, "moving a leadership", func(ctx context.Context) error {
			_, err := c.Exec(ctx, fmt.Sprintf("CALL skein.transfer_leader(%s, %d)", tablet, node))
			return err
		})
	}
}

// work waits for commits of all clients, and checks that the workers could read them.
func (u *rollingUpgrade) work() {
	u.T.Helper()
	for _, load := range u.loads {
		load.awaitCommits(u.T, 4)
	}
	for i, worker := range u.Workers {
		if strings.Contains(worker.Stderr.String(), "replica stops") {
			u.T.Fatalf("a replica of worker %d has stopped", i+1)
		}
	}
}

func (u *rollingUpgrade) client() *client.Client { return harness.Dial(u.T, u.Flight) }

// expectVersions checks the numbers of nodes by state, and the active version.
func (u *rollingUpgrade) expectVersions(active int, want string) {
	u.T.Helper()
	harness.AwaitAnswer(u.T, u.client(), "SELECT state, count(*) FROM skein.versions GROUP BY state ORDER BY state", want)
	harness.ExpectAnswer(u.T, u.client(), "SELECT DISTINCT active_version FROM skein.versions", fmt.Sprint(active))
}

func (u *rollingUpgrade) cannotFinalize(text string) {
	u.T.Helper()
	failsWith(u.T, text, "admin", "upgrade", "finalize", "--addr", u.Flight)
}

func TestRollingUpgrade(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	old, next, afterNext := harness.Binary, linkVersion(t, compat.Version+1), linkVersion(t, compat.Version+2)
	t.Run("cluster", func(t *testing.T) { rollCluster(t, old, next, afterNext) })
	t.Run("dev", func(t *testing.T) { upgradeDev(t, old, next, afterNext) })
}

var (
	tooOld = fmt.Sprintf("has compatibility version %d, but the cluster's upgrade to version %d was finalized", compat.Version, compat.Version+1)
	tooNew = "An upgrade cannot skip a version"
)

func rollCluster(t *testing.T, old, next, afterNext string) {
	u := &rollingUpgrade{Cluster: harness.StartClusterOf(t, harness.Workers, 2)}
	u.AwaitAll()
	u.expectVersions(compat.Version, "current,5")
	succeeds(t, "nothing to finalize", "admin", "upgrade", "finalize", "--addr", u.Flight)

	// A client with a bank of its own meets no conflict, so none of its statements may fail.
	own, shared := newBankWorkload("own_"), newBankWorkload("shared_")
	own.create(t, u.client())
	shared.create(t, u.client())
	harness.MustCreate(t, u.client(), rollingTable)
	u.loads = []*txnLoad{
		startTxnLoad(u.Cluster, own, 1, 1, failingOver(u.Cluster)),
		startTxnLoad(u.Cluster, shared, 2, 2, failingOver(u.Cluster, sqlstate.SerializationFailure, sqlstate.Deadlock)),
	}
	stop, gateways := make(chan struct{}), dialAny(u.Cluster, 0)
	var autocommit sync.WaitGroup
	autocommit.Go(func() {
		if n, _, err := rollingClient(context.Background(), gateways, 0, stop); err != nil {
			t.Errorf("after %d statements without a transaction: %v", n, err)
		}
	})
	stopAutocommit := sync.OnceFunc(func() { close(stop); autocommit.Wait() })
	t.Cleanup(stopAutocommit)
	u.work()
	user := u.client()
	harness.MustExec(t, user, "CREATE ROLE analyst")
	harness.MustExec(t, user, "SET ROLE analyst")
	harness.Refused(t, user, "CALL skein.finalize_upgrade()", "42501")

	t.Log("forward, a gateway first")
	u.replace(next, 3)
	u.work()
	u.replace(next, 0)
	u.lead(1)
	u.work()
	u.expectVersions(compat.Version, "current,3 upgraded,2")
	u.cannotFinalize(fmt.Sprintf("worker 2 has version %[1]d, worker 3 has version %[1]d, the gateway at", compat.Version))
	u.replace(next, 1, 2)
	u.cannotFinalize("cannot be finalized: the gateway at")
	u.replace(next, 4)
	u.work()
	u.expectVersions(compat.Version, "upgraded,5")
	backup := filepath.Join(t.TempDir(), "backup")
	mustRun(t, next, "backup", backup, "--addr", u.Flight)

	t.Log("an old worker joins, and gets its state from new ones")
	ports, joined := harness.FreePorts(t, 3), filepath.Join(t.TempDir(), "data")
	token, _, _ := harness.Command(t, "", "admin", "cluster", "token", "--worker", u.WorkerFlights[0], "--uses", "2")
	join := func(dir string) []string {
		return []string{"admin", "cluster", "join", "--token", strings.TrimSpace(token), "--data", dir, "--raft", ports[0], "--flight", ports[1]}
	}
	harness.StartProgram(t, afterNext, join(joined)...).AwaitRefusal(tooNew)
	mustRun(t, old, join(joined)...)
	fourth := harness.StartProgram(t, old, "worker", "--data", joined, "--http", ports[2], "--log-level", "warn")
	harness.AwaitReady(t, ports[2])
	harness.Eventually(t, "a replica on the old worker", func(ctx context.Context) error {
		tablet, err := harness.Query(ctx, u.client(), "SELECT tablet_id, replica_nodes LIKE '%4%' FROM skein.ranges WHERE table_name = 'own_ledger'")
		if err != nil || strings.HasSuffix(tablet[0], "true") {
			return err
		}
		_, err = u.client().Exec(ctx, fmt.Sprintf("CALL skein.move_replica(%s, 1, 4)", strings.Split(tablet[0], ",")[0]))
		return err
	})
	u.work()
	u.cannotFinalize("cannot be finalized: worker 4 has version")
	harness.MustExec(t, u.client(), "CALL skein.drain_node(4)")
	fourth.Stop()
	u.cannotFinalize("workers [4] do not answer")
	harness.MustExec(t, u.client(), "CALL skein.remove_node(4)")

	t.Log("back")
	u.replace(old, 2, 4, 1)
	u.work()
	u.replace(old, 0, 3)
	u.work()
	u.expectVersions(compat.Version, "current,5")
	mustRun(t, old, "restore", backup, "--addr", harness.StartDev(t, ":memory:").Flight)

	t.Log("forward again")
	u.Workers[0].Stop()
	if hasGatedEntries(t, u.Data[0]) {
		t.Error("a gated format was written before the finalization")
	}
	skipping := harness.StartProgram(t, afterNext, u.WorkerArgs[0]...)
	harness.AwaitUnready(t, u.Healths[0], tooNew)
	skipping.Stop()
	copied := filepath.Join(t.TempDir(), "copy")
	harness.NoError(t, os.CopyFS(copied, os.DirFS(u.Data[0])))
	u.Program = next
	u.StartWorker(0)
	u.AwaitWorker(0)
	u.replace(next, 1, 2, 3, 4)
	spare := []string{"gateway", "--workers", strings.Join(u.WorkerFlights, ","), "--flight", "127.0.0.1:0", "--http", ""}
	harness.StartProgram(t, afterNext, spare...).AwaitRefusal(tooNew)

	t.Log("finalize")
	succeeds(t, "the upgrade is finalized", "admin", "upgrade", "finalize", "--addr", u.Flight)
	u.work()
	u.expectVersions(compat.Version+1, "current,5")
	series, err := scrape(harness.Context(t), u.Healths[3])
	if want := float64(compat.Version + 1); err != nil || series["skein_cluster_active_version"] != want || series["skein_compatibility_version"] != want {
		t.Errorf("the metrics have other versions than %v: %v, %v", want, series, err)
	}

	t.Log("no way back")
	u.Workers[0].Stop()
	if !hasGatedEntries(t, u.Data[0]) {
		t.Error("the gated format is not written after the finalization")
	}
	refusesDirectory(t, old, u.Data[0], tooOld, u.WorkerArgs[0]...)
	refusesDirectory(t, old, u.Data[0], tooOld, "admin", "check", u.Data[0])
	refusesDirectory(t, old, u.Data[0], tooOld, "admin", "recover", u.Data[0], "--lost", "2,3", "--confirm")
	harness.StartProgram(t, old, spare...).AwaitRefusal(tooOld)
	harness.StartProgram(t, old, join(filepath.Join(t.TempDir(), "data"))...).AwaitRefusal(tooOld)
	// A copy from before the finalization does not record it, but its peers have seen the worker start since.
	harness.StartProgram(t, old, append(slices.Clone(u.WorkerArgs[0]), "--data", copied)...).AwaitRefusal("is older than the cluster knows it")
	u.StartWorker(0)
	u.AwaitWorker(0)
	u.work()

	stopAutocommit()
	for _, load := range u.loads {
		harness.NoError(t, load.check(t, u.client()))
	}
	u.StopAll()
	for _, dir := range u.Data {
		mustRun(t, next, "admin", "check", dir)
	}
}

// upgradeDev checks that skein dev follows the rules of a cluster.
func upgradeDev(t *testing.T, old, next, afterNext string) {
	dir, address := t.TempDir(), harness.FreePorts(t, 1)[0]
	args := func(dir string) []string {
		return []string{"dev", "--data", dir, "--flight", address, "--http", "", "--disk-reserve", "none"}
	}
	serve := func(program, dir string, active int, statements ...string) {
		t.Helper()
		p := harness.StartProgram(t, program, args(dir)...)
		<-p.Lines // It is ready, or has ended.
		c := harness.Dial(t, address)
		for _, statement := range statements {
			harness.MustExec(t, c, statement)
		}
		harness.ExpectRows(t, c, "SELECT active_version FROM skein.versions", fmt.Sprint(active))
		p.Stop()
	}
	serve(old, dir, compat.Version, "CREATE TABLE t (id BIGINT PRIMARY KEY) WITH (tablets = 2)")
	serve(afterNext, dir, compat.Version, "INSERT INTO t VALUES (0); DELETE FROM t")
	serve(next, dir, compat.Version, "INSERT INTO t VALUES (1), (2), (3)")
	serve(old, dir, compat.Version, "INSERT INTO t VALUES (4), (5), (6)")
	serve(next, dir, compat.Version+1, "CALL skein.finalize_upgrade()", "INSERT INTO t VALUES (7), (8), (9)")
	refusesDirectory(t, old, dir, tooOld, args(dir)...)
	serve(afterNext, dir, compat.Version+1, "SELECT 1 / (count(*) = 9)::int FROM t")
	serve(next, t.TempDir(), compat.Version+1)
	dir = t.TempDir()
	serve(old, dir, compat.Version)
	serve(afterNext, dir, compat.Version+2, "CALL skein.finalize_upgrade()")
}
