package consensus

import (
	"fmt"
	"io"

	sm "github.com/lni/dragonboat/v4/statemachine"

	"skein/consensus/internal/proposals"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/clocksync"
	"skein/internal/base/hlc"
	"skein/sqlstate"
	"skein/storage"
)

// tabletSM applies one tablet's log to the tablet store.
type tabletSM struct {
	*group
	tablet *storage.Tablet
	clock  *hlc.Clock
	reads  *readTracker
}

var _ sm.IOnDiskStateMachine = (*tabletSM)(nil)

// Small entries are applied in batches that share one transaction of the store. A bulk entry or a patch is applied
// alone. A Checksum ends its batch, because the rows are pinned directly after it.
const (
	applyGroupBytes = 1 << 20
	applyGroupCount = proposals.MaxCommands
)

// Open implements statemachine.IOnDiskStateMachine.
func (t *tabletSM) Open(stopc <-chan struct{}) (uint64, error) {
	applied := t.tablet.Applied()
	t.open(stopc, applied)
	return applied, nil
}

// Update implements statemachine.IOnDiskStateMachine.
func (t *tabletSM) Update(entries []sm.Entry) ([]sm.Entry, error) {
	if t.err() != nil {
		return failEntries(entries), nil
	}
	commands := make([]storage.Command, 0, min(len(entries), applyGroupCount))
	for done := 0; done < len(entries); {
		end, size := applyGroup(entries, done)
		if err := t.apply(entries[done:end], commands); err != nil {
			t.fail(fmt.Sprintf("applying log entries %d to %d", entries[done].Index, entries[end-1].Index), err)
			t.reportDamage(err)
			failEntries(entries[done:])
			return entries, nil
		}
		t.recordApplied(entries[end-1].Index, size)
		done = end
	}
	return entries, nil
}

// applyGroup returns the end and the size of the batch that starts at first.
func applyGroup(entries []sm.Entry, first int) (end, size int) {
	size = len(entries[first].Cmd)
	count := storage.CountCommands(entries[first].Cmd)
	for end = first + 1; end < len(entries); end++ {
		count += storage.CountCommands(entries[end].Cmd)
		full := count > applyGroupCount || size+len(entries[end].Cmd) > applyGroupBytes
		endsBatch := storage.StagesPatch(entries[end-1].Cmd) || storage.IsChecksum(entries[end-1].Cmd)
		if full || endsBatch || storage.StagesPatch(entries[end].Cmd) {
			break
		}
		size += len(entries[end].Cmd)
	}
	return end, size
}

// apply applies one batch. A command that does not decode is corrupt or comes from a newer release. It is an error,
// because skipping it would make the replicas diverge.
func (t *tabletSM) apply(entries []sm.Entry, commands []storage.Command) error {
	commands = commands[:0]
	for i := range entries {
		var err error
		if commands, err = storage.DecodeEntry(commands, entries[i].Cmd); err != nil {
			return fmt.Errorf("decoding entry %d: %w", entries[i].Index, err)
		}
	}
	if err := t.host.admission.protectReserve(t.tablet.ID(), commands); err != nil {
		return err
	}
	results, err := t.tablet.Apply(entries[len(entries)-1].Index, commands...)
	if err != nil {
		return err
	}
	if len(results) != len(commands) {
		return fmt.Errorf("%d results for %d commands", len(results), len(commands))
	}
	for i := range results {
		// Any replica may lead next, and must not issue timestamps below a committed one.
		hlc.Advance(t.clock, results[i].Timestamp)
		if results[i].Outcome == storage.Aborted || results[i].Outcome == storage.Forgotten {
			// A stamp from a clock that was far ahead would make the tablet refuse every step as a possible repetition.
			clocksync.CatchUp(t.clock, t.tablet.EvictedStamp())
		}
		t.reads.applied(commands[i])
	}
	for i := range entries {
		count := storage.CountCommands(entries[i].Cmd)
		entries[i].Result = sm.Result{Value: resultApplied, Data: storage.EncodeResults(results[:count])}
		results = results[count:]
	}
	if mark, ok := commands[len(commands)-1].(storage.Checksum); ok {
		t.host.checks.pins.Reached(t.tablet.ID(), mark.Check)
	}
	return nil
}

// Lookup implements statemachine.IOnDiskStateMachine. Skein does not read through it: readers call Host.ReadAt or
// Host.ReadIndex, and then use the tablet.
func (t *tabletSM) Lookup(any) (any, error) { return t.tablet, nil }

// Sync implements statemachine.IOnDiskStateMachine.
func (t *tabletSM) Sync() error { return t.sync(t.host.cfg.Store.Sync) }

// PrepareSnapshot implements statemachine.IOnDiskStateMachine.
func (t *tabletSM) PrepareSnapshot() (any, error) {
	return t.prepareSnapshot(t.tablet.PrepareSnapshot()), nil
}

// reportDamage starts a repair if err reports corruption.
func (t *tabletSM) reportDamage(err error) {
	if sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
		t.host.ReportDamage(t.tablet.ID(), err)
	}
}

// SaveSnapshot implements statemachine.IOnDiskStateMachine.
func (t *tabletSM) SaveSnapshot(view any, w io.Writer, stopc <-chan struct{}) error {
	paced := pacedWriter{w, syncutil.NewDutyCycle(t.host.congestion.anywhere), stopc}
	return t.saveSnapshot(view, paced, stopc, t.reportDamage)
}

// RecoverFromSnapshot implements statemachine.IOnDiskStateMachine.
func (t *tabletSM) RecoverFromSnapshot(r io.Reader, stopc <-chan struct{}) error {
	err := t.tablet.InstallSnapshot(r, stopc)
	if err == nil {
		advancePast(t.clock, t.tablet)
	}
	return t.recovered(err, stopc)
}
