package archive

import (
	"context"
	"errors"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

func TestFollowerOutlastsTheStore(t *testing.T) {
	t.Parallel()
	src, server := startFlock(t), s3test.Start(t)
	loc := newBucket(t, server.URL)
	f := loc.follow(src)
	status := http.StatusServiceUnavailable
	if testtier.Reduced(t) {
		status = http.StatusForbidden // The S3 client does not retry this one itself.
	}
	var during *snapshot
	for _, failing := range []string{"/", "/archive/rows/", "/archive/log/"} {
		server.Inject(func(r *http.Request) (fault s3test.Fault) {
			if failing == "/" || r.Method == http.MethodPut && strings.Contains(r.URL.Path, failing) {
				fault.Status = status
			}
			return fault
		})
		during = changeFlock(src)
		f.awaitMore("errors_total", 2)
		if moment(f.metric("moment_timestamp_seconds")*1e6) >= changeFlock(src).at {
			t.Fatal("the metric has advanced during the outage")
		}
		server.Inject(nil)
		f.awaitCovered(during.at)
	}
	f.Stop()
	f.expectCopies()
	f.expectLogged("standing by", 0)
	loc.expectRestores(during)
}

func TestFollowerOutlastsAHungStore(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, server := startFlock(t), s3test.Start(t)
	loc := newBucket(t, server.URL)
	f := loc.follow(src)
	var hung atomic.Bool
	server.Inject(func(r *http.Request) s3test.Fault {
		return s3test.Fault{Stall: r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/archive/log/") && !hung.Swap(true)}
	})
	s := changeFlock(src)
	f.awaitCovered(s.at)
	loc.expectRestores(s)
	server.Inject(func(*http.Request) s3test.Fault { return s3test.Fault{Stall: true} })
	harness.NoError(t, f.Cmd.Process.Signal(syscall.SIGTERM))
	f.AwaitRefusal("stopped, but archived only up to")
}

func TestFollowerChangesGateways(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.StartClusterOf(t, harness.Workers, 3)
	c.AwaitAll()
	src, loc := &database{t: t, address: strings.Join(c.Flights, ","), sql: harness.Dial(t, c.Flights[2]), cluster: c}, newFolder(t)
	harness.AwaitNodes(t, src.sql, harness.Workers)
	harness.MustCreate(t, src.sql, createTicks)
	src.exec(createFlock)
	f := loc.follow(src)
	c.Gateways[0].Kill()
	f.awaitCovered(changeFlock(src).at)
	harness.NoError(t, c.Gateways[1].Cmd.Process.Signal(syscall.SIGSTOP))
	defer c.Gateways[1].Kill()
	s := changeFlock(src)
	f.awaitCovered(s.at)
	f.AwaitLog("has not answered")
	f.expectCopies()
	loc.expectRestores(s)
}

func TestTwoFollowers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, loc := startFlock(t), newFolder(t).encrypted()
	active, standby := loc.startFollower(src), loc.startFollower(src)
	active.AwaitLog("following from")
	both := changeFlock(src)
	standby.await("one standby", func(context.Context) error {
		standby.awaitCovered(src.now())
		if active, standby = standby, active; active.metric("standby") == 1 || standby.metric("standby") == 0 {
			return errors.New("the roles are not settled")
		}
		return nil
	})
	active.Kill()
	alone := changeFlock(src)
	standby.awaitCovered(alone.at)
	standby.Stop()
	standby.expectCopies()
	loc.backup("--verify")
	loc.expectRestores(both, alone)
}

func TestFollowerNeedsItsLoginAndAllRows(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	data, loc := t.TempDir(), newFolder(t)
	node := harness.StartDev(t, data)
	harness.MustExec(t, harness.Dial(t, node.Flight), createTicks+";"+createFlock+`; CREATE USER ann SUPERUSER PASSWORD 'secret of ann';
		CREATE USER nightly PASSWORD 'first secret'; REVOKE pg_all_access FROM PUBLIC`)
	node.Stop()
	node = harness.StartDev(t, data, "--auth", "users")
	src := &database{t: t, address: node.Flight, sql: harness.DialAs(t, node.Flight, client.Access{User: "ann", Password: "secret of ann"})}
	password := harness.PasswordFile(t, "first secret")
	login := []string{"--user", "nightly", "--password-file", password}
	loc.startFollower(src, "--user", "ann", "--password-file", password).AwaitRefusal("SQLSTATE 28")
	loc.startFollower(src, login...).AwaitRefusal("pg_backup")
	src.exec("GRANT pg_backup TO nightly")
	f := loc.follow(src, login...)

	src.exec("ALTER USER nightly PASSWORD 'second secret'") // This ends its tokens.
	f.AwaitLog("SQLSTATE 28")
	harness.NoError(t, os.WriteFile(password, []byte("second secret"), 0o600))
	f.awaitCovered(src.now())

	src.exec("CREATE POLICY few ON birds USING (id = 1)", "ALTER TABLE birds ENABLE ROW LEVEL SECURITY")
	restricted := changeFlock(src)
	f.AwaitLog("retrying: archiving table public.birds", "42501")
	loc.expectUncovered(restricted.at)
	newFolder(t).startFollower(src, login...).AwaitRefusal("birds", "42501")
	src.exec("ALTER USER nightly BYPASSRLS")
	f.awaitCovered(restricted.at)
	harness.ExpectRows(t, loc.restore(restricted.at).sql, "SELECT count(*) FROM birds WHERE name LIKE '%+'", "3")

	before := src.now()
	f.awaitCovered(before)
	src.exec("ALTER USER nightly NOBYPASSRLS", "DELETE FROM birds", "INSERT INTO nests VALUES (4)")
	unread := src.now()
	f.awaitMore("errors_total", 3)
	src.exec("DROP TABLE birds")
	dropped := src.now()
	f.awaitCovered(dropped)
	f.AwaitLog("gap from", "before it could be read")
	loc.expectUncovered(unread)
	harness.ExpectRows(t, loc.restore(before).sql, "SELECT count(*) FROM birds", "4")
	harness.ExpectRows(t, loc.restore(dropped).sql, "SELECT max(twigs) FROM nests", "4")
}

func TestFollowerRefusesAnotherCluster(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, loc := startFlock(t), newFolder(t)
	f := loc.follow(src)
	s := changeFlock(src)
	f.awaitCovered(s.at)
	src.node.Kill()
	harness.StartDev(t, t.TempDir(), "--flight", src.address)
	f.AwaitRefusal("another cluster has taken the address")
	loc.startFollower(src).AwaitRefusal("another cluster")
	loc.expectRestores(s)
}

func TestFollowerYieldsToASuccessor(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, loc := startFlock(t), newFolder(t)
	f := loc.follow(src, "--interval", "5m")
	target := startTarget(t)
	_, err := loc.restoreInto(target, "latest", "--take-over")
	harness.NoError(t, err)
	loc.backup("--addr", target.address)
	late := changeFlock(src)
	harness.NoError(t, f.Cmd.Process.Signal(syscall.SIGTERM))
	f.AwaitRefusal("another cluster")
	loc.expectUncovered(late.at)
}

func TestFollowerWithAReadThatKeepsFailing(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, server := startNode(t), s3test.Start(t)
	f := newBucket(t, server.URL).follow(src)
	isRows := func(key string) bool { return strings.Contains(key, "/archive/rows/") }
	uploads := 0
	server.Inject(func(r *http.Request) (fault s3test.Fault) { // The second file of each attempt fails.
		if r.Method == http.MethodPut && isRows(r.URL.Path) {
			if uploads++; uploads%2 == 0 {
				fault.Status = http.StatusForbidden
			}
		}
		return fault
	})
	src.exec("CREATE TABLE big AS SELECT 1 AS n FROM generate_series(1, 900000)")
	f.awaitMore("errors_total", 3)
	if files := slices.DeleteFunc(server.Keys(), func(key string) bool { return !isRows(key) }); len(files) > 1 {
		t.Errorf("the attempts have left %q", files)
	}
	keys := server.Keys()
	record := keys[slices.IndexFunc(keys, func(key string) bool { return strings.Contains(key, "/archive/log/") })]
	src.exec("CALL skein.end_archive('" + chainOf(server.Get(record)) + "')")
	f.AwaitLog("recovered")
	f.await("a new chain", func(context.Context) error {
		if f.metric("bases_total") < 2 {
			return errors.New("it has no base")
		}
		return nil
	})
}

func TestFollowerStartsANewChain(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, loc := startFlock(t), newFolder(t)
	f := loc.follow(src)
	first := changeFlock(src)
	f.Stop()
	src.exec("CALL skein.end_archive('" + loc.lastChain() + "')")
	between := changeFlock(src)
	f = loc.follow(src)
	if f.expectLogged("starting a new chain", 1); f.metric("gaps_total") != 1 {
		t.Error("the lost chain is not counted as a gap")
	}
	f.Stop()
	loc.expectUncovered(between.at)

	harness.NoError(t, os.WriteFile(slices.Max(filesIn(t, loc.path, "archive", "log")), []byte("{"), 0o600))
	f = loc.follow(src)
	f.AwaitLog("the archive is damaged", "starting a new chain")
	last := changeFlock(src)
	f.Stop()
	loc.expectRestores(first, last)
}

// The data of release 0.4 has the gate compat.Archiving closed.
func TestFollowerNeedsAFinalizedCluster(t *testing.T) {
	t.Parallel()
	src, loc := &database{t: t, address: harness.StartDev(t, harness.Unpack(t, "25cb0e2", "dev")).Flight}, newFolder(t)
	loc.startFollower(src).AwaitRefusal("55000", "skein admin upgrade finalize")
	if files := filesIn(t, loc.path); files != nil {
		t.Errorf("the location has %q", files)
	}
}

// The last release begins a chain. This build continues it, hands it back, and continues it after the finalization.
func TestChainOutlivesAnUpgrade(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	t.Run("new data", func(t *testing.T) { followThroughAnUpgrade(t, false) })
	t.Run("data of 0.5", func(t *testing.T) { followThroughAnUpgrade(t, true) })
}

// followThroughAnUpgrade expects bundles from the start, except on the data of release 0.5.
func followThroughAnUpgrade(t *testing.T, onRelease05 bool) {
	c, loc := harness.PlanCluster(t, harness.FreeNodePorts(t, 1), 1), newFolder(t)
	if onRelease05 {
		c.SetWorkerFlag(0, "--data", harness.Unpack(t, harness.Release05, "fork"))
	}
	src, old := &database{t: t, address: c.Flight}, harness.BuildRelease(t, harness.LastRelease)
	start := func(program string) {
		c.Program = program
		c.StartAll()
		c.AwaitAll()
		src.sql = harness.Dial(t, c.Flight)
	}
	var snapshots []*snapshot
	change := func(f *follower) {
		f.AwaitLog("following from")
		src.exec("BEGIN", "INSERT INTO t DEFAULT VALUES", "INSERT INTO ticks VALUES (0)", "COMMIT")
		s := src.snapshot()
		f.awaitCovered(s.at)
		f.Stop()
		snapshots = append(snapshots, s)
	}
	start(old)
	harness.MustCreate(t, src.sql, createTicks)
	src.exec("DROP SCHEMA IF EXISTS bank CASCADE", "CREATE TABLE t (id serial PRIMARY KEY)")
	change(loc.startFollowerOf(old, src))
	chain := loc.lastChain()
	change(loc.startFollower(src))
	c.StopAll()
	start(harness.Binary)
	change(loc.startFollowerOf(old, src))
	f := loc.follow(src, "--verify-every", "100ms")
	f.awaitVerified()
	change(f)
	c.StopAll()
	start(old)
	change(loc.startFollowerOf(old, src))
	if bundles := loc.bundles(); (bundles == nil) != onRelease05 {
		t.Errorf("before the finalization, the bundles are %q", bundles)
	}
	c.StopAll()
	start(harness.Binary)
	src.exec("CALL skein.finalize_upgrade()")
	change(loc.startFollower(src))
	if loc.bundles() == nil {
		t.Error("there is no bundle after the finalization")
	}
	if loc.lastChain() != chain {
		t.Error("the upgrade has started a new chain")
	}
	loc.expectRestores(snapshots...)
}
