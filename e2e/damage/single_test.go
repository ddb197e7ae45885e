package damage

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// stops are the ways to end a node.
var stops = map[string]func(*harness.Process){"killed": (*harness.Process).Kill, "stopped": (*harness.Process).Stop}

// TestOneNode expects a node with a damaged file to give the right answers, to fail reads with XX001, or to refuse to
// start. In the last two cases the check must find the damage, and a salvage must make the node usable.
func TestOneNode(t *testing.T) {
	for _, stop := range []string{"killed", "stopped"} {
		t.Run(stop, func(t *testing.T) {
			if stop != "killed" {
				testtier.Long(t)
			}
			b, im := singleImage(t, stop)
			faults := testtier.SelectParts(t, im.faults())
			if testtier.Reduced(t) {
				faults = only(t, im.faults(), ".wal/removal", ".log/bit", "store:N.mem/cut", "store:N.vlog/block", "SYNCED/removal")
			}
			tryFaults(t, b, im, faults)
		})
	}
}

// TestOneNodeWithTruncatedLogs damages a store of which the Raft logs cannot rebuild every tablet.
func TestOneNodeWithTruncatedLogs(t *testing.T) {
	testtier.Long(t)
	const ballast = " SELECT n, n, md5(n::text) || md5((-n)::text) FROM generate_series(100, 700000) n"
	b, im := singleImage(t, "killed", "BEGIN", "INSERT INTO checking"+ballast, "INSERT INTO loads"+ballast, "ROLLBACK")
	faults := slices.DeleteFunc(im.faults(), func(fault string) bool {
		return !strings.HasPrefix(fault, "store:N.") && !strings.Contains(fault, "snapshot")
	})
	tryFaults(t, b, im, testtier.SelectParts(t, faults))
}

func tryFaults(t *testing.T, b *bank, im image, faults []string) {
	for _, fault := range faults {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			broken, path := im.damaged(t, fault)
			broken.restore(t, dir)
			expectRightOrLoud(t, b.clone(), dir, path)
		})
	}
}

// singleImage runs a node twice, so that its stores have both SSTables and logs.
func singleImage(t *testing.T, stop string, first ...string) (*bank, image) {
	dir := t.TempDir()
	node := harness.StartDev(t, dir)
	c := harness.Dial(t, node.Flight)
	b := newBank(t, c)
	for _, statement := range first {
		harness.MustExec(t, c, statement)
	}
	b.underWrites(t, node.Flight, 30, func() {})
	node.Stop()
	node = harness.StartDev(t, dir)
	b.passCheckpoint(t, node.Flight, filepath.Join(dir, "worker"))
	b.underWrites(t, node.Flight, 30, func() { stops[stop](node.Process) })
	return b, capture(t, dir)
}

// passCheckpoint writes, and has a worker's store take a checkpoint, so that its logs have a synced part. Dropping a
// table causes one.
func (b *bank) passCheckpoint(t *testing.T, address, worker string) {
	t.Helper()
	read := func() string {
		text, err := os.ReadFile(filepath.Join(worker, "store", "SYNCED"))
		harness.NoError(t, err)
		return string(text)
	}
	c := harness.Dial(t, address)
	harness.MustExec(t, c, "CREATE TABLE dropped AS SELECT 1 AS n")
	b.underWrites(t, address, 20, func() {})
	before := read()
	harness.MustExec(t, c, "DROP TABLE dropped")
	harness.Eventually(t, "a checkpoint", func(context.Context) error {
		if read() == before {
			return errors.New("there is none yet")
		}
		return nil
	})
}

var crash = regexp.MustCompile(`(?m)^(panic: |fatal error: |.*invariant violated|goroutine \d+ ).*`)

func expectNoPanic(t *testing.T, log string) {
	t.Helper()
	if line := crash.FindString(log); line != "" {
		t.Fatalf("skein has crashed: %s", line)
	}
}

// tryStart starts a node. The client is nil if the node has ended instead.
func tryStart(t *testing.T, dir string) (*harness.Process, *client.Client) {
	t.Helper()
	p := harness.Start(t, "dev", "--data", dir, "--flight", "127.0.0.1:0", "--http", "127.0.0.1:0", "--log-level", "warn")
	for timeout := harness.Context(t).Done(); ; {
		select {
		case line, running := <-p.Lines:
			if !running {
				<-p.Exited
				expectNoPanic(t, p.Stderr.String())
				return p, nil
			}
			if _, address, ok := strings.Cut(line, "grpc://"); ok {
				return p, harness.Dial(t, address)
			}
		case <-timeout:
			t.Fatal("the node neither starts nor ends")
		}
	}
}

func admin(t *testing.T, args ...string) (output string, code int) {
	t.Helper()
	stdout, stderr, code := harness.Command(t, "", append([]string{"admin"}, args...)...)
	expectNoPanic(t, stderr)
	return stdout + stderr, code
}

func expectRightOrLoud(t *testing.T, b *bank, dir, path string) {
	report, code := admin(t, "check", dir)
	node, c := tryStart(t, dir)
	if c == nil {
		t.Log("outcome: refused")
		// The name of a lost Raft file may be unknown, but then that of its folder is not.
		log := node.Stderr.String()
		inLogStore := strings.Contains(path, "/logdb-") && strings.Contains(log, filepath.Base(filepath.Dir(path)))
		if named := strings.Contains(log, filepath.Base(path)) || inLogStore; !named || !strings.Contains(log, "skein admin salvage") {
			t.Errorf("the refusal does not name the file and the salvage: %s", log)
		}
	} else {
		a := b.audit(harness.Context(t), c)
		a.expectRight(t)
		harness.NoError(t, a.failure)
		if len(a.corrupt) == 0 {
			t.Log("outcome: right")
			expectDurable(t, b, node, c, dir)
			return
		}
		t.Log("outcome: reads fail")
		node.Stop()
	}
	if code != harness.ExitDamaged {
		t.Errorf("the check exits with %d: %s", code, report)
	}
	expectSalvage(t, b, dir, path)
}

// expectDurable expects a node to take writes, and to have them after another kill.
func expectDurable(t *testing.T, b *bank, node *harness.Process, c *client.Client, dir string) {
	t.Helper()
	b.awaitWrites(t, c)
	node.Kill()
	b.awaitRight(t, harness.Dial(t, harness.StartDev(t, dir).Flight))
}

// catalogFiles are the kinds that may hold the only copy of the catalog's records.
var catalogFiles = []string{"store", "store:N.sst", "store:N.vlog"}

func expectSalvage(t *testing.T, b *bank, dir, path string) {
	t.Helper()
	report, code := admin(t, "salvage", dir, "--confirm")
	t.Log(report)
	if code != 0 {
		if !slices.Contains(catalogFiles, kindOf(path)) || harness.ContainsAll(report, "catalog", "backup") != nil {
			t.Fatalf("the salvage exits with %d", code)
		}
		t.Log("outcome: needs a backup")
		return
	}
	node, c := tryStart(t, dir)
	if c == nil {
		t.Fatal("the node does not start after the salvage")
	}
	a := b.audit(harness.Context(t), c)
	if len(a.wrong) > 0 || a.failure != nil {
		t.Fatalf("after the salvage: %q, %v", a.wrong, a.failure)
	}
	t.Logf("outcome: salvaged, %d tables lack rows and %d fail", len(a.missing), len(a.corrupt))
	if admitted := strings.Contains(report, "lost: "); !admitted {
		b.awaitRight(t, c)
	}
	if len(a.corrupt) > 0 {
		harness.MustExec(t, c, "DROP TABLE checking, savings, transfers, ledger, loads")
		newBank(t, c)
	}
	expectDurable(t, &bank{last: b.last}, node, c, dir)
}
