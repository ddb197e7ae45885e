package e2e

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

const (
	createHit = "CREATE TABLE hit AS SELECT decode(md5(n::text), 'hex') AS body FROM generate_series(1, 2000) n"
	firstBody = "\xc4\xca\x42\x38\xa0\xb9" // the beginning of md5('1')
)

// flipText changes one bit of each occurrence of a text in the value logs of a single node.
func flipText(t *testing.T, data, text string) {
	t.Helper()
	flipWorkerText(t, data+"/worker", text)
}

// flipWorkerText does the same in the directory of a worker.
func flipWorkerText(t *testing.T, worker, text string) {
	t.Helper()
	paths, err := filepath.Glob(worker + "/store/*.vlog")
	harness.NoError(t, err)
	flipped, found := append([]byte{text[0] ^ 1}, text[1:]...), false
	for _, path := range paths {
		content, err := os.ReadFile(path)
		found = found || bytes.Contains(content, []byte(text))
		harness.NoError(t, errors.Join(err, os.WriteFile(path, bytes.ReplaceAll(content, []byte(text), flipped), 0o600)))
	}
	if !found {
		t.Fatalf("no value log has %q", text)
	}
}

func TestALostTabletStaysLostUntilItsTableIsDropped(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	data := t.TempDir()
	s := harness.StartDev(t, data)
	conn := harness.Dial(t, s.Flight)
	harness.MustExec(t, conn, "CREATE TABLE kept AS SELECT 7 AS id")
	harness.MustExec(t, conn, createHit)
	s.Stop()
	flipText(t, data, firstBody)
	harness.NoError(t, os.RemoveAll(data+"/worker/raft"))
	for range 2 {
		expectAdmin(t, []string{"salvage", data, "--confirm"}, 0, "lost: all rows of tablet", "public.hit")
	}
	s = harness.StartDev(t, data)
	conn = harness.Dial(t, s.Flight)
	harness.ExpectRows(t, conn, "SELECT id FROM kept", "7")
	// The text of another error may quote XX001.
	if _, err := conn.Exec(harness.Context(t), "SELECT count(*) FROM hit"); err == nil || !strings.HasSuffix(err.Error(), "(SQLSTATE XX001)") {
		t.Errorf("the lost table gives %v", err)
	}
	harness.MustExec(t, conn, "DROP TABLE hit")
	harness.AwaitReady(t, s.HTTP)
}

func TestSalvageRebuildsATabletAndEndsItsFinding(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const count, health = "SELECT count(DISTINCT body) FROM hit", "SELECT health = 'corrupt' FROM skein.ranges WHERE table_name = 'hit'"
	data := t.TempDir()
	s := harness.StartDev(t, data)
	harness.MustExec(t, harness.Dial(t, s.Flight), createHit)
	s.Stop()
	flipText(t, data, firstBody)
	s = harness.StartDev(t, data)
	conn := harness.Dial(t, s.Flight)
	harness.Refused(t, conn, count, "XX001")
	harness.Until(t, conn, health, "true")
	s.Stop()
	expectAdmin(t, []string{"salvage", data, "--confirm"}, 0, "No acknowledged write is lost.")
	conn = harness.Dial(t, harness.StartDev(t, data).Flight)
	harness.ExpectRows(t, conn, count, "2000")
	harness.ExpectRows(t, conn, health, "false")
}

func TestSalvageReplaysADamagedCatalog(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	data := t.TempDir()
	s := harness.StartDev(t, data)
	conn := harness.Dial(t, s.Flight)
	harness.MustExec(t, conn, "CREATE TABLE t AS SELECT 7 AS id")
	harness.MustExec(t, conn, "ALTER TABLE t ADD COLUMN body bytea")
	// So many rows truncate the tablet's log, and so long a default puts the descriptor into a value log.
	harness.MustExec(t, conn, "INSERT INTO t SELECT 1, decode(md5(n::text), 'hex') FROM generate_series(1, 1500000) n")
	harness.MustExec(t, conn, "CREATE TABLE wide (note text DEFAULT '"+string(bytes.Repeat([]byte("a default "), 600))+"')")
	s.Stop()
	flipText(t, data, "a default")
	// The logs were written under another host name, which only a missing file records.
	stores, err := filepath.Glob(data + "/worker/raft/*/[01]*")
	harness.NoError(t, errors.Join(err, os.Rename(filepath.Dir(stores[0]), data+"/worker/raft/elsewhere")))
	harness.NoError(t, os.Remove(data+"/worker/raft/dragonboat.ds"))
	expectAdmin(t, []string{"salvage", data, "--confirm"}, 0, "replays them. No acknowledged write is lost.")
	conn = harness.Dial(t, harness.StartDev(t, data).Flight)
	harness.ExpectRows(t, conn, "SELECT count(*), count(body), (SELECT count(*) FROM wide) FROM t", "1500001,1500000,0")
}

func TestSalvageKnowsOfAnUnfinishedReplay(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.StartClusterOf(t, 1, 1)
	c.AwaitAll()
	fillSet(t, harness.Dial(t, c.Flight))
	expectWithoutLogs := func(text string) {
		t.Helper()
		dir := t.TempDir()
		harness.NoError(t, errors.Join(os.CopyFS(dir, os.DirFS(c.Data[0])), os.RemoveAll(dir+"/raft")))
		expectAdmin(t, []string{"salvage", dir}, 0, text)
	}
	c.Workers[0].Stop()
	c.StartWorker(0)
	c.AwaitWorker(0)
	c.Workers[0].Kill()
	// This start rolls the store back, fails at a port that is in use, and closes the store.
	harness.Start(t, append(c.WorkerArgs[0], "--raft-listen", c.Flight)...).AwaitRefusal("in use")
	expectWithoutLogs("may be present only in part")
	c.StartWorker(0)
	harness.Eventually(t, "the end of the replay", func(context.Context) error {
		if _, err := os.Stat(c.Data[0] + "/store/REPLAYING"); err == nil {
			return errors.New("the store is marked")
		}
		return nil
	})
	c.Workers[0].Stop()
	expectWithoutLogs("No acknowledged write is lost.")
}
