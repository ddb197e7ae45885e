package consensus

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	sm "github.com/lni/dragonboat/v4/statemachine"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/clocksync"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/machine"
	"skein/storage"
)

// metaSM is the meta group's state machine. It keeps the state in memory, and its records in the worker's store.
type metaSM struct {
	host *Host
	// running is the replica that drives the state machine. metaReplica replaces it only after it has closed.
	running atomic.Pointer[group]
	records *storage.Records

	// mu guards state against inspect. dragonboat never runs Update and RecoverFromSnapshot concurrently.
	mu    sync.Mutex
	state *machine.State
	// logged is the last snapshot of state, which need not have been published.
	logged *metastore.MetaSnapshot
	// current is what readers see; it is replaced after every change.
	current atomic.Pointer[metastore.MetaSnapshot]
	version syncutil.Notifier
	granted syncutil.Notifier // of advisory locks
	// onChange is called after a change of version became readable.
	onChange func(*metastore.MetaSnapshot)
}

var _ sm.IOnDiskStateMachine = (*metaSM)(nil)

func newMetaSM(h *Host, records *storage.Records, onChange func(*metastore.MetaSnapshot)) *metaSM {
	m := &metaSM{host: h, records: records, onChange: onChange}
	m.current.Store(machine.NewState().Snapshot())
	return m
}

// group returns the local replica. A demotion replaces it, so a caller must not keep it.
func (m *metaSM) group() *group { return m.running.Load() }

// Close implements statemachine.IOnDiskStateMachine.
func (m *metaSM) Close() error { return m.group().Close() }

// Open implements statemachine.IOnDiskStateMachine. The state is loaded already.
func (m *metaSM) Open(stopc <-chan struct{}) (uint64, error) {
	applied := m.records.Applied()
	m.group().open(stopc, applied)
	return applied, nil
}

func (m *metaSM) reload() error {
	state, err := machine.Restore(func(visit func(key, value []byte) error) error { return m.records.Scan(nil, visit) })
	if err != nil {
		return fmt.Errorf("loading the meta group's records: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state, m.logged = state, nil
	m.publish()
	return nil
}

// snapshot returns a view of the state, with its indexes and the log of its changes. It moves the clock past the polls
// of all archives, so that a clock which was set back does not commit into an archived interval. The other
// timestamps of the state may be far ahead too, and would then keep changes waiting or refused.
func (m *metaSM) snapshot() *metastore.MetaSnapshot {
	next := m.state.Snapshot()
	metastore.Succeed(next, m.logged)
	m.logged = next
	for _, chain := range next.Chains {
		hlc.Advance(m.host.clock, hlc.TimestampOf(time.UnixMicro(chain.Served+1)))
	}
	counters := &m.state.Counters
	clocksync.CatchUp(m.host.clock, max(counters.Timestamp, counters.Closed, counters.ForgottenOutcome))
	return next
}

// inspect runs f between two batches of log entries. f must not change what is replicated.
func inspect(m *metaSM, f func(*machine.State) error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.state == nil || m.group().err() != nil {
		return fmt.Errorf("reading the meta group: %w", ErrNotReady)
	}
	return f(m.state)
}

// publish makes the state readable and wakes watchers.
func (m *metaSM) publish() {
	snapshot := m.snapshot()
	m.current.Store(snapshot)
	m.version.Notify()
	if m.onChange != nil {
		m.onChange(snapshot)
	}
}

// Update implements statemachine.IOnDiskStateMachine. It writes the records of all entries atomically with the last
// index.
func (m *metaSM) Update(entries []sm.Entry) ([]sm.Entry, error) {
	if m.group().err() != nil {
		return failEntries(entries), nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	size := 0
	for i := range entries {
		if m.state.Counters.Version != m.logged.Version {
			m.snapshot() // Another replica may end its batch here, and serve this version.
		}
		command, err := machine.DecodeEntry(entries[i].Cmd)
		var answer []byte
		if err == nil {
			answer, err = m.state.Apply(command)
		}
		if mark, ok := machine.AsChecksum(command); ok && err == nil { // The records are pinned at exactly this entry.
			if err = m.persist(entries[i].Index); err == nil {
				m.host.checks.pins.Reached(catalog.MetaGroupID, mark.Check)
			}
		}
		if err != nil {
			m.group().fail(fmt.Sprintf("applying meta log entry %d", entries[i].Index), err)
			return failEntries(entries), nil
		}
		entries[i].Result = sm.Result{Value: resultApplied, Data: answer}
		size += len(entries[i].Cmd)
	}
	last := entries[len(entries)-1].Index
	if err := m.persist(last); err != nil {
		m.group().fail(fmt.Sprintf("writing meta records at log entry %d", last), err)
		return failEntries(entries), nil
	}
	switch m.state.TakeChange() {
	case journal.VersionChanged:
		m.publish()
	case journal.ProgressChanged:
		m.current.Store(m.snapshot())
		m.version.Notify()
	case journal.StatusChanged:
		m.current.Store(m.snapshot()) // No watcher waits for a status change.
	}
	if m.state.Advisory.TakeGranted() {
		m.granted.Notify()
	}
	m.group().recordApplied(last, size)
	return entries, nil
}

func (m *metaSM) persist(applied uint64) error {
	var puts []storage.Record
	var deletes [][]byte
	keys, values := m.state.TakeDirty()
	for _, key := range keys {
		if value := values[key]; value != nil {
			puts = append(puts, storage.Record{Key: []byte(key), Value: value})
		} else {
			deletes = append(deletes, []byte(key))
		}
	}
	return m.records.Update(applied, puts, deletes)
}

// Lookup implements statemachine.IOnDiskStateMachine. Skein does not read through it: readers call readIndex and then
// load current.
func (m *metaSM) Lookup(any) (any, error) { return m.current.Load(), nil }

// Sync implements statemachine.IOnDiskStateMachine.
func (m *metaSM) Sync() error { return m.group().sync(m.records.Sync) }

// PrepareSnapshot implements statemachine.IOnDiskStateMachine.
func (m *metaSM) PrepareSnapshot() (any, error) {
	return m.group().prepareSnapshot(m.records.PrepareSnapshot()), nil
}

// SaveSnapshot implements statemachine.IOnDiskStateMachine.
func (m *metaSM) SaveSnapshot(view any, w io.Writer, stopc <-chan struct{}) error {
	return m.group().saveSnapshot(view, w, stopc, func(error) {})
}

// RecoverFromSnapshot implements statemachine.IOnDiskStateMachine.
func (m *metaSM) RecoverFromSnapshot(r io.Reader, stopc <-chan struct{}) error {
	err := m.records.InstallSnapshot(r, stopc)
	if err == nil {
		err = m.reload()
	}
	return m.group().recovered(err, stopc)
}
