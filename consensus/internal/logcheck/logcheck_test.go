package logcheck_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/groupcommit"
	"skein/consensus/internal/logcheck"
	"skein/consensus/internal/raftdir"
	"skein/consensus/internal/raftlogger"
	"skein/consensus/internal/recovery"
	"skein/internal/testing/testtier"
)

const (
	deployment = 7
	group      = 1000 // in store 0
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func firstStore(t *testing.T, dir string) raftdir.LogStore {
	hostname, err := os.Hostname()
	must(t, err)
	return raftdir.Store(dir+"/raft", hostname, deployment, 0)
}

// withLogs opens a data directory's logs with the real dragonboat.
func withLogs(t *testing.T, dir string, f func(raftio.ILogDB)) {
	t.Helper()
	raftlogger.Redirect(slog.New(slog.DiscardHandler))
	cfg := config.NodeHostConfig{DeploymentID: deployment, NodeHostDir: dir + "/raft", RTTMillisecond: 100, RaftAddress: "test:1"}
	cfg.Expert.LogDB, cfg.Expert.Engine = config.GetTinyMemLogDBConfig(), config.GetDefaultEngineConfig()
	cfg.Expert.LogDB.Shards, cfg.Expert.Engine.ExecShards = groupcommit.Stores, groupcommit.Stores
	must(t, recovery.WithLogs(cfg, func(db raftio.ILogDB) error {
		opening, err := firstStore(t, dir).Opening()
		must(t, errors.Join(err, db.(*groupcommit.LogDB).Enable(opening)))
		f(db)
		return nil
	}))
}

func copyOf(t *testing.T, dir string) string {
	to := t.TempDir()
	must(t, os.CopyFS(to, os.DirFS(dir)))
	return to
}

const entries = 40

// written returns a directory after a kill and after a clean stop. Its log lies in a table, in Pebble's log and in the WAL.
func written(t *testing.T) (killed, stopped string) {
	stopped = t.TempDir()
	save := func(db raftio.ILogDB, from, to uint64) {
		for index := from; index <= to; index++ {
			size := 900
			if index%20 == 10 {
				size = 70 << 10 // It bypasses the WAL.
			}
			must(t, db.SaveRaftState([]raftpb.Update{{
				ShardID: group, ReplicaID: 1, State: raftpb.State{Term: 2, Vote: 1, Commit: index},
				EntriesToSave: []raftpb.Entry{{Term: 2, Index: index, Cmd: bytes.Repeat([]byte{byte(index)}, size)}},
			}}, 1))
		}
	}
	withLogs(t, stopped, func(db raftio.ILogDB) {
		must(t, db.SaveBootstrapInfo(group, 1, raftpb.NewBootstrapInfo(true, raftpb.OnDiskStateMachine, nil)))
		save(db, 1, entries/2)
	})
	withLogs(t, stopped, func(raftio.ILogDB) {})
	withLogs(t, stopped, func(db raftio.ILogDB) {
		save(db, entries/2+1, entries)
		for killed == "" { // Pebble may delete an obsolete file meanwhile.
			to := t.TempDir()
			if err := os.CopyFS(to, os.DirFS(stopped)); !errors.Is(err, fs.ErrNotExist) {
				must(t, err)
				killed = to
			}
		}
	})
	return killed, stopped
}

func contents(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			var data []byte
			data, err = os.ReadFile(filepath.Join(dir, name))
			files[name] = string(data)
		}
		return err
	}))
	return files
}

func inspect(t *testing.T, dir string) *logcheck.Logs {
	t.Helper()
	before := contents(t, dir)
	logs, err := logcheck.Inspect(t.Context(), dir, deployment)
	must(t, err)
	if !maps.Equal(before, contents(t, dir)) {
		t.Error("the check has changed a file")
	}
	return logs
}

func expectAllEntries(t *testing.T, dir string) {
	t.Helper()
	withLogs(t, dir, func(db raftio.ILogDB) {
		got, _, err := db.IterateEntries(nil, 0, group, 1, 1, entries+1, math.MaxUint64)
		if err != nil || len(got) != entries {
			t.Errorf("the check has passed, and the log has %d of %d entries: %v", len(got), entries, err)
		}
	})
}

var damages = map[string]func(data []byte, at int) []byte{
	"bit":     func(data []byte, at int) []byte { data[at] ^= 1 << (at % 8); return data },
	"zeros":   func(data []byte, at int) []byte { clear(data[at&^511 : min(at&^511+512, len(data))]); return data },
	"cut":     func(data []byte, at int) []byte { return data[:at] },
	"removal": nil,
}

func TestEveryDamageIsHarmlessOrNamed(t *testing.T) {
	seeds := uint64(4)
	if testtier.Reduced(t) {
		seeds = 1
	}
	killed, stopped := written(t)
	for stop, original := range map[string]string{"kill": killed, "stop": stopped} {
		must(t, inspect(t, original).Err())
		for name, content := range contents(t, original) {
			if strings.Contains(name, "logdb-") && !strings.Contains(name, "logdb-0") {
				continue
			}
			used := len(strings.TrimRight(content, "\x00"))
			for kind, damage := range damages {
				for seed := range seeds {
					if damage == nil && seed > 0 || damage != nil && used == 0 {
						continue
					}
					t.Run(fmt.Sprint(stop, "/", filepath.Base(name), "/", kind, "/", seed), func(t *testing.T) {
						dir := copyOf(t, original)
						path := filepath.Join(dir, name)
						if must(t, os.Remove(path)); damage != nil {
							at := rand.New(rand.NewPCG(seed, 1)).IntN(used)
							must(t, os.WriteFile(path, damage([]byte(content), at), 0o600))
						}
						err := inspect(t, dir).Err()
						if err == nil {
							expectAllEntries(t, dir)
							return
						}
						named := filepath.Base(path)
						if damage == nil { // Nothing may record the name.
							named = filepath.Dir(path)
						}
						if !errors.Is(err, raftdir.ErrDamaged) || !strings.Contains(err.Error(), named) {
							t.Error(err)
						}
					})
				}
			}
		}
	}
}

func TestTornTailsAreNoDamage(t *testing.T) {
	killed, _ := written(t)
	logs, err := filepath.Glob(string(firstStore(t, killed)) + "/*.log")
	must(t, err)
	for _, path := range []string{logs[len(logs)-1], killed + "/raft/" + groupcommit.FileName} {
		data, err := os.ReadFile(path)
		must(t, errors.Join(err, os.WriteFile(path, append(data, "the first half of a write"...), 0o600)))
	}
	must(t, inspect(t, killed).Err())
	expectAllEntries(t, killed)
}

// Release 0.5 opens the stores, replays the WAL and removes it, without a change of the sync record.
func TestTheRecordOfTheWALEndsWhenTheStoresAreOpened(t *testing.T) {
	killed, _ := written(t)
	must(t, os.Remove(killed+"/raft/"+groupcommit.FileName))
	if inspect(t, killed).Err() == nil {
		t.Fatal("the WAL is not missed")
	}
	db, err := pebble.Open(string(firstStore(t, killed)), &pebble.Options{})
	must(t, err)
	must(t, db.Close())
	must(t, inspect(t, killed).Err())
}

func TestTheAppliedIndexMustLieWithinTheLog(t *testing.T) {
	killed, stopped := written(t)
	withLogs(t, stopped, func(db raftio.ILogDB) {
		snapshot := raftpb.Snapshot{Index: 11, Term: 2, OnDiskIndex: 10, Dummy: true}
		must(t, db.SaveSnapshots([]raftpb.Update{{ShardID: group, ReplicaID: 1, Snapshot: snapshot}}))
	})
	for _, c := range []struct {
		dir     string
		tablet  catalog.TabletID
		applied uint64
		damaged bool
	}{
		{killed, group, entries, false}, {killed, group, entries + 1, true},
		{stopped, group, 10, false}, {stopped, group, 9, true},
		{stopped, group + 1, 0, false}, {stopped, group + 1, 1, true},
	} {
		err := inspect(t, c.dir).Compare(logcheck.AppliedOf(0, map[catalog.TabletID]uint64{c.tablet: c.applied}))
		if errors.Is(err, raftdir.ErrDamaged) != c.damaged {
			t.Errorf("tablet %d at entry %d: %v", c.tablet, c.applied, err)
		}
	}
}

func TestAnInterruptedFirstStartIsNoDamage(t *testing.T) {
	dir := t.TempDir()
	store := string(firstStore(t, dir))
	db, err := pebble.Open(store, &pebble.Options{})
	must(t, err)
	must(t, db.Close())
	for name := range contents(t, store) {
		if strings.HasPrefix(name, "marker.format-version") || strings.HasPrefix(name, raftdir.OptionsPrefix) {
			must(t, os.Remove(store+"/"+name))
		} else if filepath.Ext(name) == ".log" {
			must(t, os.Truncate(store+"/"+name, 0))
		}
	}
	must(t, errors.Join(os.WriteFile(dir+"/raft/"+raftdir.IDFile, nil, 0o600), raftdir.RemoveTornFlags(dir+"/raft")))
	must(t, inspect(t, dir).Err())
	withLogs(t, dir, func(raftio.ILogDB) {})
}

// A salvage replaces a damaged sync record by an empty one. Only the gap then shows the loss of a write that bypassed the WAL.
func TestAGapBeforeTheEntriesOfTheWALIsDamage(t *testing.T) {
	killed, _ := written(t)
	must(t, raftdir.ReplaceFile(killed+"/raft/"+groupcommit.SyncRecordName, new(groupcommit.SyncRecord).Encode(nil)))
	must(t, inspect(t, killed).Err())
	logs, err := filepath.Glob(string(firstStore(t, killed)) + "/*.log")
	must(t, errors.Join(err, os.Truncate(logs[len(logs)-1], 0)))
	err = inspect(t, killed).Err()
	if !errors.Is(err, raftdir.ErrDamaged) || !strings.Contains(err.Error(), "ends at entry 29, and the shared WAL continues at 31") {
		t.Errorf("got %v, want the gap at entry 30", err)
	}
}

func TestStoresOfAnEarlierFormatAreVerifiedUnchanged(t *testing.T) {
	const releasedDeployment = 7345176777121220583
	root := t.TempDir()
	if out, err := exec.Command("tar", "-xzf", "../../../e2e/testdata/released/5dc2c47.tar.gz", "-C", root, "worker1/raft").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	dir := filepath.Join(root, "worker1")
	verify := func() []*raftdir.Damage {
		before := contents(t, dir)
		logs, err := logcheck.Inspect(t.Context(), dir, releasedDeployment)
		must(t, err)
		_, err = logs.VerifyRemaining(t.Context())
		if must(t, err); !maps.Equal(before, contents(t, dir)) {
			t.Error("the check has changed a file")
		}
		return logs.Damages
	}
	if found := verify(); len(found) != 0 {
		t.Fatalf("a healthy directory has %v", found)
	}
	store := string(raftdir.Store(dir+"/raft", "fixture-host", releasedDeployment, 1))
	table, err := os.ReadFile(store + "/000005.sst")
	must(t, err)
	must(t, os.WriteFile(store+"/000005.sst", damages["bit"](table, 10), 0o600))
	for _, path := range []string{store, store + ".old"} { // An interrupted conversion leaves the second name.
		if path != store {
			must(t, os.Rename(store, path))
		}
		if found := verify(); len(found) != 1 || found[0].Path != path {
			t.Errorf("found %v, want the damage of %s", found, path)
		}
	}
}
