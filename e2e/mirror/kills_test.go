package mirror

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/faultproxy"
)

var kills = flag.Int("kills", 9, "kills in each test under pgbench")

const pgbenchTables = "pgbench_accounts,pgbench_branches,pgbench_tellers,pgbench_history"

// Each transaction of pgbench adds the same amount to all four tables.
const sums = `SELECT (SELECT sum(abalance) FROM pgbench_accounts) = ALL (ARRAY[(SELECT sum(bbalance) FROM pgbench_branches),
	(SELECT sum(tbalance) FROM pgbench_tellers), (SELECT coalesce(sum(delta), 0) FROM pgbench_history)])`

// load runs pgbench until stop is called.
func (p *postgres) load() (stop func()) {
	cmd := p.Command("pgbench", "-n", "-c", "4", "-R", "1000", "-T", "600", p.URL())
	harness.NoError(p.t, cmd.Start())
	stop = func() { end(cmd) }
	p.t.Cleanup(stop)
	return stop
}

func end(cmd *exec.Cmd) {
	_ = cmd.Process.Kill() // it ends by itself with its server
	_ = cmd.Wait()
}

// awaitProgress waits for some commits of the mirror, and checks that each shows whole transactions.
func (p *pair) awaitProgress(m *harness.Process, commits int) {
	p.t.Helper()
	seen := map[string]bool{}
	harness.Eventually(p.t, "progress", func(ctx context.Context) error {
		select {
		case <-m.Exited:
			p.t.Fatal("the mirror has ended")
		default:
		}
		got, err := texts(ctx, p.skein, "SELECT ("+sums+")::text || count(*) FROM pgbench_history")
		if err != nil {
			return err
		}
		if got[0][:4] != "true" {
			p.t.Fatal("Skein shows a part of a transaction")
		}
		if seen[got[0]] = true; len(seen) <= commits {
			return errors.New("too few commits")
		}
		return nil
	})
}

func (p *pair) underKills(killSkein func(random *rand.Rand)) {
	p.Run("pgbench", "-i", "-q", "-s", "2", p.URL())
	p.sql("ALTER TABLE pgbench_history REPLICA IDENTITY FULL")
	stop := p.load()
	m := p.launch("--tables", pgbenchTables)
	m.AwaitLog("copying ")
	m.Kill()
	p.await("SELECT count(*) FROM pg_replication_slots", "0")
	m = p.follow("--tables", pgbenchTables)
	random := rand.New(rand.NewPCG(3, 4))
	for i := range *kills {
		p.awaitProgress(m, 1+random.IntN(4))
		switch i % 3 {
		case 0:
			m.Kill()
			m = p.launch("--tables", pgbenchTables)
		case 1:
			killSkein(random)
		case 2:
			p.Crash()
			stop()
			p.Start()
			stop = p.load()
		}
	}
	p.awaitProgress(m, 2)
	stop()
	p.await("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgbench'", "0")
	p.same("pgbench_history", "pgbench_branches", "pgbench_tellers")
	const accounts = "SELECT (aid, bid, abalance, filler::text)::text FROM pgbench_accounts" // The cast removes the padding.
	p.sameRows(accounts, accounts)
	p.awaitTables(strings.Split(pgbenchTables, ",")...)
}

func TestKillsUnderPgbench(t *testing.T) {
	p := startPair(t)
	p.underKills(func(*rand.Rand) {
		p.server.Kill()
		p.startSkein()
	})
}

func TestKillsUnderPgbenchOnThreeWorkers(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t)
	c.AwaitAll()
	p := &pair{postgres: startPostgres(t), addr: c.Flight}
	p.skein = harness.Dial(t, p.addr)
	p.underKills(func(random *rand.Rand) {
		i := random.IntN(3)
		c.Workers[i].Kill()
		c.StartWorker(i)
		c.AwaitWorker(i)
	})
}

// TestLostAnswers loses Skein's answer to each call in turn, and so to each COMMIT.
func TestLostAnswers(t *testing.T) {
	p := startPair(t, oneTable, "CREATE TABLE log (n int); ALTER TABLE log REPLICA IDENTITY FULL")
	address := harness.FreePorts(t, 1)[0]
	proxy, err := faultproxy.New(harness.ListenAt(t, address), p.addr)
	harness.NoError(t, err)
	t.Cleanup(func() { _ = proxy.Close() })
	lose := func(call int) {
		var calls atomic.Int64
		proxy.Arm(&faultproxy.Fault{Kind: faultproxy.Reset, Place: faultproxy.Response,
			Match: func(string, []byte) bool { return calls.Add(1) == int64(call) }})
	}
	// A statement takes at least three calls, of which the last has no answer that could be lost.
	for call, missed := 1, 0; missed < 3; call++ {
		before, schema := proxy.Fired(), fmt.Sprint("s", call)
		lose(call)
		p.succeed("--tables", "t", "--once", "--schema", schema, "--addr", address)
		p.sameRows("SELECT t::text FROM t", "SELECT t::text FROM "+schema+".t")
		harness.MustExec(t, p.skein, "DROP TABLE "+schema+".t, "+schema+".skein_mirrors, "+schema+".skein_mirror_tables; DROP SCHEMA "+schema)
		if missed++; proxy.Fired() > before {
			missed = 0
		}
	}
	proxy.Arm(nil)
	m := p.follow("--tables", "t,log", "--addr", address)
	for call := 1; call <= 30; call++ {
		lose(call)
		p.sql("INSERT INTO log VALUES (1); UPDATE t SET n = n + 1")
		p.same("t", "log")
	}
	proxy.Arm(nil)
	p.sql("UPDATE t SET n = 0")
	p.same("t", "log")
	m.AwaitLog("retrying")
}
