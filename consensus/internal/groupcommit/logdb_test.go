package groupcommit

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

const testStores = 4

// machine is a LogDB on a disk that can lose its unsynced writes. In place of dragonboat's store, it keeps the index of
// each group's last entry.
type machine struct {
	raftio.ILogDB
	disk  *vfs.MemFS
	dbs   []*pebble.DB
	logs  *LogDB
	syncs atomic.Int64 // of the WAL
}

type quiet struct{ pebble.Logger }

func (quiet) Infof(string, ...any) {}

// noReuse avoids MemFS.ReuseForWrite, which can deadlock with CrashClone.
type noReuse struct{ vfs.FS }

func (n noReuse) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := n.Remove(from); err != nil {
		return nil, err
	}
	return n.Create(to, category)
}

func boot(t *testing.T, disk *vfs.MemFS) *machine {
	t.Helper()
	m := &machine{disk: disk}
	var stores []Store
	for i := range testStores {
		db, err := pebble.Open(fmt.Sprint("store", i), &pebble.Options{FS: noReuse{disk}, MemTableSize: 256 << 10, Logger: quiet{pebble.DefaultLogger}})
		if err != nil {
			t.Fatal(err)
		}
		m.dbs, stores = append(m.dbs, db), append(stores, db)
	}
	expectNoFalseAlarm(t, disk, stores)
	var err error
	if m.logs, err = Open(m, stores, m, "/"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { must(t, m.logs.Close()) })
	return m
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

type countedFile struct {
	vfs.File
	syncs *atomic.Int64
}

func (f countedFile) SyncData() error { f.syncs.Add(1); return f.File.SyncData() }

func (m *machine) Create(name string) (vfs.File, error) {
	f, err := m.disk.Create(name, vfs.WriteCategoryUnspecified)
	if strings.Contains(name, SyncRecordName) {
		return f, err
	}
	return countedFile{f, &m.syncs}, err
}
func (m *machine) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	return m.disk.Open(name, o...)
}
func (m *machine) OpenDir(name string) (vfs.File, error) { return m.disk.OpenDir(name) }
func (m *machine) Rename(from, to string) error          { return m.disk.Rename(from, to) }
func (m *machine) Remove(name string) error              { return m.disk.Remove(name) }

func (m *machine) Close() (err error) {
	for _, db := range m.dbs {
		err = errors.Join(err, db.Close())
	}
	m.dbs = nil
	return err
}

func keyOf(group uint64) []byte { return fmt.Append(nil, "group", group) }

func (m *machine) SaveRaftState(updates []raftpb.Update, worker uint64) error {
	db := m.dbs[worker-1]
	batch := db.NewBatch()
	for _, u := range updates {
		for _, e := range u.EntriesToSave {
			// The command fills Pebble's buffer, so that a store may get ahead of the WAL.
			if err := batch.Set(keyOf(u.ShardID), append(binary.BigEndian.AppendUint64(nil, e.Index), e.Cmd...), nil); err != nil {
				return err
			}
		}
	}
	return db.Apply(batch, pebble.NoSync)
}

func (m *machine) RemoveNodeData(group, _ uint64) error {
	return m.dbs[group%testStores].Delete(keyOf(group), pebble.NoSync)
}

// last returns the index of a group's last entry.
func (m *machine) last(t *testing.T, group uint64) uint64 {
	value, closer, err := m.dbs[group%testStores].Get(keyOf(group))
	if errors.Is(err, pebble.ErrNotFound) {
		return 0
	} else if err != nil {
		t.Fatal(err)
	}
	defer func() { must(t, closer.Close()) }()
	return binary.BigEndian.Uint64(value)
}

// save appends an entry of some size to a group.
func (m *machine) save(group, index, client uint64, size int) error {
	return m.logs.SaveRaftState([]raftpb.Update{{
		ShardID: group, ReplicaID: 1, State: raftpb.State{Term: 2, Vote: 1, Commit: index},
		EntriesToSave: []raftpb.Entry{{Term: 2, Index: index, ClientID: client, Cmd: make([]byte, size)}},
	}}, group%testStores+1)
}

// powerFailure returns the disk as a power failure leaves it. Some percent of the unsynced blocks survive.
func (m *machine) powerFailure(percent int, random *rand.Rand) *vfs.MemFS {
	return m.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: random})
}

// Four step workers write at once. Each write notes which writes had returned before it began.
func TestPowerFailuresKeepAllWritesBeforeASyncedOne(t *testing.T) {
	type write struct {
		deferred bool
		after    [testStores]uint64
	}
	const writes = 300 // Their sizes fill the WAL several times.
	m := boot(t, vfs.NewCrashableMem())
	must(t, m.logs.Enable(1))
	var returned [testStores]atomic.Uint64
	var history [testStores][writes + 1]write
	progress := func() (indexes [testStores]uint64) {
		for g := range indexes {
			indexes[g] = returned[g].Load()
		}
		return indexes
	}
	type failure struct {
		disk     *vfs.MemFS
		returned [testStores]uint64
	}
	var failures [testStores][]failure
	var workers sync.WaitGroup
	for group := range uint64(testStores) {
		workers.Go(func() {
			random := rand.New(rand.NewPCG(group, 1))
			for index := uint64(1); index <= writes; index++ {
				w, client := write{random.IntN(3) > 0, progress()}, uint64(1)
				if history[group][index] = w; w.deferred {
					client = DeferredClient
				}
				must(t, m.save(group, index, client, []int{10, 500, 9000, 20000, 20000, 2 * maxRecordBytes}[random.IntN(6)]))
				if returned[group].Store(index); random.IntN(40) == 0 {
					before := progress()
					failures[group] = append(failures[group], failure{m.powerFailure(100*random.IntN(2), random), before})
				}
			}
		})
	}
	workers.Wait()
	for _, f := range slices.Concat(failures[:]...) {
		after := boot(t, f.disk)
		for group := range uint64(testStores) {
			last := after.last(t, group)
			for index := max(last, f.returned[group]); index > 0; index-- {
				w := history[group][index]
				if w.deferred {
					continue
				}
				if index > last {
					t.Fatalf("entry %d of group %d had returned, and the log ends at %d", index, group, last)
				}
				for other, want := range w.after {
					if got := after.last(t, uint64(other)); got < want {
						t.Fatalf("entry %d of group %d is there, but group %d ends at %d instead of %d", index, group, other, got, want)
					}
				}
				break
			}
		}
		must(t, after.logs.Close())
	}
}

func TestReplayUndoesNoLaterWrite(t *testing.T) {
	m := boot(t, vfs.NewCrashableMem())
	must(t, m.logs.Enable(1))
	must(t, errors.Join(m.save(1, 1, 1, 10), m.logs.RemoveNodeData(1, 1)))
	must(t, errors.Join(m.save(2, 1, 1, 10), m.save(2, 2, 1, 2*maxRecordBytes)))
	must(t, errors.Join(m.save(3, 1, 1, 10), m.save(5, 1, 1, 10)))
	for range 2 { // The second failure follows the replay.
		m = boot(t, m.powerFailure(0, nil))
		if got := []uint64{m.last(t, 1), m.last(t, 2), m.last(t, 3), m.last(t, 5)}; !slices.Equal(got, []uint64{0, 2, 1, 1}) {
			t.Errorf("the logs end at %v", got)
		}
	}
}

func TestOnlyCommitIndexesAndMarkedEntriesAreDeferred(t *testing.T) {
	s := &store{votes: map[raftio.NodeInfo]vote{}}
	marked, plain, membership := raftpb.Entry{ClientID: DeferredClient}, raftpb.Entry{ClientID: 5}, raftpb.Entry{Type: raftpb.ConfigChangeEntry}
	state := func(term, vote, commit uint64) raftpb.State {
		return raftpb.State{Term: term, Vote: vote, Commit: commit}
	}
	for _, c := range []struct {
		name   string
		update raftpb.Update
		want   time.Duration
	}{
		{"the first state", raftpb.Update{State: state(2, 1, 1)}, 0},
		{"a commit index", raftpb.Update{State: state(2, 1, 2), CommittedEntries: []raftpb.Entry{plain}}, commitIndexDelay},
		{"another replica", raftpb.Update{ReplicaID: 9, State: state(2, 1, 2)}, 0},
		{"a term", raftpb.Update{State: state(3, 1, 2)}, 0},
		{"a vote", raftpb.Update{State: state(3, 2, 2)}, 0},
		{"a membership", raftpb.Update{State: state(3, 2, 3), CommittedEntries: []raftpb.Entry{membership}}, 0},
		{"an entry", raftpb.Update{EntriesToSave: []raftpb.Entry{plain}}, 0},
		{"a marked entry", raftpb.Update{State: state(3, 2, 4), EntriesToSave: []raftpb.Entry{marked}}, entryDelay},
		{"both kinds", raftpb.Update{EntriesToSave: []raftpb.Entry{plain, marked}}, 0},
	} {
		if got := s.delay([]raftpb.Update{c.update}); got != c.want {
			t.Errorf("%s may wait for %v, want %v", c.name, got, c.want)
		}
	}
}

func TestDeferredEntriesAreBoundedAndSyncedSoon(t *testing.T) {
	m := boot(t, vfs.NewCrashableMem())
	must(t, m.logs.Enable(1))
	const entries = 200
	w := m.logs.wal.Load()
	for index := uint64(1); index <= entries; index++ {
		must(t, m.save(1, index, DeferredClient, maxRecordBytes/2))
		w.mu.Lock()
		if len(w.waiting) > maxDeferredBytes || w.size > maxWALBytes+maxFrameBytes {
			t.Errorf("%d bytes wait, and the file has %d", len(w.waiting), w.size)
		}
		w.mu.Unlock()
	}
	m.logs.resets.Wait()
	w.mu.Lock()
	for w.durable < w.last.record {
		w.idle.Wait()
	}
	w.mu.Unlock()
	if got := boot(t, m.powerFailure(0, nil)).last(t, 1); got != entries {
		t.Errorf("the log ends at %d", got)
	}
}

// stalled is a store whose syncs wait until released is closed.
type stalled struct {
	Store
	released chan struct{}
}

func (s stalled) LogData(data []byte, options *pebble.WriteOptions) error {
	<-s.released
	return s.Store.LogData(data, options)
}

func TestAStalledStoreDelaysNoOther(t *testing.T) {
	m := boot(t, vfs.NewCrashableMem())
	must(t, m.logs.Enable(1))
	slow := stalled{m.dbs[0], make(chan struct{})}
	m.logs.stores[0].db = slow
	const entries = 3 * maxWALBytes / maxRecordBytes
	for index := uint64(1); index <= entries; index++ {
		must(t, m.save(1, index, 1, maxRecordBytes/2))
	}
	w := m.logs.wal.Load()
	if size := w.bytes(); size < maxWALBytes || size > maxWALBytes+maxRecordBytes {
		t.Errorf("the WAL has %d bytes", size)
	}
	if got := boot(t, m.powerFailure(0, nil)).last(t, 1); got != entries {
		t.Errorf("the log ends at %d", got)
	}
	close(slow.released)
	if m.logs.resets.Wait(); w.bytes() != headerBytes {
		t.Errorf("after the stall, the WAL has %d bytes", w.bytes())
	}
}

func (m *machine) ReadRaftState(_, _, _ uint64) (raftio.RaftState, error) {
	return raftio.RaftState{State: raftpb.State{Term: 2, Commit: 7}}, nil
}

func TestASnapshotCountsAsCommitted(t *testing.T) {
	m := boot(t, vfs.NewMem())
	for snapshot, want := range map[uint64]uint64{0: 7, 7: 7, 9: 9} {
		if got, err := m.logs.ReadRaftState(1, 1, snapshot); err != nil || got.State.Commit != want {
			t.Errorf("with a snapshot at %d: %+v, %v", snapshot, got, err)
		}
	}
}

// dragonboat may hand the entry over in a later update than its commit index.
func TestAChangeOfMembersSyncsItsCommitIndex(t *testing.T) {
	m := boot(t, vfs.NewMem())
	must(t, errors.Join(m.logs.Enable(1), m.save(1, 1, 1, 10)))
	update := func(u raftpb.Update) {
		u.ShardID, u.ReplicaID = 1, 1
		must(t, m.logs.SaveRaftState([]raftpb.Update{u}, 2))
	}
	before := m.syncs.Load()
	update(raftpb.Update{State: raftpb.State{Term: 2, Vote: 1, Commit: 2}})
	update(raftpb.Update{CommittedEntries: []raftpb.Entry{{Type: raftpb.ConfigChangeEntry}}})
	if got := m.syncs.Load() - before; got != 1 {
		t.Errorf("%d syncs", got)
	}
}

func TestOneSyncCoversAllWaitingRecords(t *testing.T) {
	m := boot(t, vfs.NewMem())
	w, err := createWAL(m, "/wal", m.logs.recorder, 1)
	if err != nil {
		t.Fatal(err)
	}
	before := m.syncs.Load()
	for _, delay := range []time.Duration{time.Hour, time.Hour, 0} {
		_, err := w.append([]byte("record"), delay)
		must(t, err)
	}
	if must(t, errors.Join(w.sync(), w.close())); m.syncs.Load() != before+1 {
		t.Errorf("%d syncs", m.syncs.Load()-before)
	}
}

// An older release may get the directory back until Enable is called, and after Close a copy needs no replay.
func TestNoWALBeforeEnableOrAfterClose(t *testing.T) {
	m := boot(t, vfs.NewCrashableMem())
	expectNoWAL := func(last uint64) {
		t.Helper()
		disk := m.powerFailure(0, nil)
		if _, err := disk.Stat("/" + FileName); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the WAL: %v", err)
		}
		if got := boot(t, disk).last(t, 1); got != last {
			t.Errorf("the log ends at %d, want %d", got, last)
		}
	}
	must(t, errors.Join(m.save(1, 1, 1, 10), m.save(1, 2, DeferredClient, 10)))
	if marker, err := m.logs.stores[1].get(MarkerKey); err != nil || marker != nil {
		t.Errorf("the marker is %v: %v", marker, err)
	}
	expectNoWAL(2)
	must(t, errors.Join(m.logs.Enable(1), m.save(1, 3, 1, 10), m.save(1, 4, DeferredClient, 10), m.logs.Close()))
	expectNoWAL(4)
}

// LogDB must override each method that writes, because dragonboat's store no longer syncs.
func TestAllWritesOfDragonboatAreKnown(t *testing.T) {
	const known = "BinaryFormat Close CompactEntriesTo GetBootstrapInfo GetSnapshot ImportSnapshot IterateEntries ListNodeInfo Name " +
		"ReadRaftState RemoveEntriesTo RemoveNodeData SaveBootstrapInfo SaveRaftState SaveSnapshots"
	for method := range reflect.TypeFor[raftio.ILogDB]().Methods() {
		if !slices.Contains(strings.Fields(known), method.Name) {
			t.Errorf("does %s write?", method.Name)
		}
	}
}

var errDisk = errors.New("the disk has failed")

// failingStore is a store whose syncs fail.
type failingStore struct{ Store }

func (failingStore) LogData([]byte, *pebble.WriteOptions) error { return errDisk }

// failingFile is a file whose syncs fail.
type failingFile struct{ vfs.File }

func (failingFile) SyncData() error { return errDisk }

// A failed sync may have dropped its pages, so a later one proves nothing. The WAL may then have the only copy of a write.
func TestAFailedSyncEndsAllWritesAndKeepsTheWAL(t *testing.T) {
	for name, fail := range map[string]func(*machine) (mend func()){
		"of a store": func(m *machine) func() {
			m.logs.stores[1].db = failingStore{m.dbs[1]}
			return func() { m.logs.stores[1].db = m.dbs[1] }
		},
		"of the WAL": func(m *machine) func() {
			w := m.logs.wal.Load()
			file := w.file
			w.file = failingFile{file}
			return func() { w.file = file }
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := boot(t, vfs.NewCrashableMem())
			must(t, errors.Join(m.logs.Enable(1), m.save(1, 1, 1, 10), m.save(2, 1, 1, 10)))
			mend, last := fail(m), uint64(1)
			for m.save(2, last+1, 1, maxRecordBytes/2) == nil { // The stores are synced when the WAL is full.
				m.logs.resets.Wait()
				if last++; last > 2*maxWALBytes/maxRecordBytes {
					t.Fatal("the writes go on")
				}
			}
			m.logs.resets.Wait() // The refused write has started another reset.
			mend()
			for what, err := range map[string]error{
				"a small write": m.save(3, 1, 1, 10), "a deferred write": m.save(3, 1, DeferredClient, 10),
				"a large write": m.save(3, 1, 1, 2*maxRecordBytes), "a removal": m.logs.RemoveNodeData(1, 1), "a sync": m.logs.Sync(),
			} {
				if !errors.Is(err, errDisk) {
					t.Errorf("%s: %v", what, err)
				}
			}
			crashed := m.powerFailure(0, nil)
			if err := m.logs.Close(); !errors.Is(err, errDisk) {
				t.Errorf("closing: %v", err)
			}
			m.logs.wal.Store(nil) // The cleanup closes it again.
			for _, disk := range []*vfs.MemFS{crashed, m.powerFailure(0, nil)} {
				if contentOf(t, disk, FileName) == nil {
					t.Error("the WAL is gone")
				}
				after := boot(t, disk)
				if got, want := []uint64{after.last(t, 1), after.last(t, 2), after.last(t, 3)}, []uint64{1, last, 0}; !slices.Equal(got, want) {
					t.Errorf("the logs end at %v, want %v", got, want)
				}
			}
		})
	}
}

func (m *machine) ImportSnapshot(s raftpb.Snapshot, _ uint64) error {
	return m.dbs[s.ShardID%testStores].Set(keyOf(s.ShardID), binary.BigEndian.AppendUint64(nil, s.Index), pebble.NoSync)
}

func TestAnImportedSnapshotIsDurableWithAllEarlierWrites(t *testing.T) {
	m := boot(t, vfs.NewCrashableMem())
	must(t, errors.Join(m.logs.Enable(1), m.save(1, 1, 1, 10), m.save(2, 1, 1, 10), m.save(2, 2, DeferredClient, 10)))
	must(t, m.logs.ImportSnapshot(raftpb.Snapshot{ShardID: 1, Index: 9}, 1))
	m = boot(t, m.powerFailure(0, nil))
	if got := []uint64{m.last(t, 1), m.last(t, 2)}; !slices.Equal(got, []uint64{9, 2}) {
		t.Errorf("the logs end at %v", got)
	}
}
