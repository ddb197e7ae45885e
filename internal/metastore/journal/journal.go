package journal

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
)

// The first ids to allocate. Raft group ids below FirstTabletID are reserved for system groups, such as the meta group.
const (
	FirstTableID  = 1
	FirstTabletID = 100
)

// Journal collects the effects of commands for the caller to persist and publish.
//
// After a restart, the state is rebuilt from the stored records alone, and must equal that of a replica that kept
// running. Every change to the state in memory must therefore also go through Write or Erase. The caller stores the
// result of TakeDirty atomically with the applied index, so a crash cannot leave half of a command.
type Journal struct {
	Counters Counters
	// Now is the commit timestamp of the command that is being applied. It is 0 for the entries of
	// releases without a clock, and in a fork.
	Now uint64
	// HistoryGrew is set if the command has retired a table or added a former definition.
	HistoryGrew bool

	dirty  map[string][]byte // changed records by key; nil means deleted
	recent []Touch           // of the present command
	change Change
	err    error // the first failure to encode a record
}

// Touch names a record that was written or erased.
type Touch struct {
	Kind   byte
	Number uint64
	Erased bool
}

// Touched lists the writes since Begin, in their order. The list is valid until the next Begin.
func (j *Journal) Touched() []Touch { return j.recent }

// New returns the journal of a new cluster.
func New() *Journal {
	return &Journal{Counters: Counters{NextTable: FirstTableID, NextTablet: FirstTabletID, NextReplica: 1}, dirty: map[string][]byte{}}
}

// Fork returns a journal that has the same counters and nothing else.
func (j *Journal) Fork() *Journal { return &Journal{Counters: j.Counters, dirty: map[string][]byte{}} }

// Mark raises the pending change to at least c.
func (j *Journal) Mark(c Change) { j.change = max(j.change, c) }

// TakeChange returns the greatest Change since the last call.
func (j *Journal) TakeChange() Change {
	c := j.change
	j.change = Unchanged
	return c
}

// Erase marks a record as deleted.
func (j *Journal) Erase(kind byte, number uint64) {
	j.dirty[Key(kind, number)], j.recent = nil, append(j.recent, Touch{kind, number, true})
}

// Write marks a record as changed.
func (j *Journal) Write(kind byte, number uint64, value any) {
	encoded, err := json.Marshal(value)
	if err != nil && j.err == nil {
		j.err = fmt.Errorf("encoding meta record %c%d: %w", kind, number, err)
	}
	j.dirty[Key(kind, number)], j.recent = encoded, append(j.recent, Touch{kind, number, false})
}

// TakeDirty returns the records that changed since the last call, with their keys in
// order. A nil value is a deletion.
func (j *Journal) TakeDirty() (keys []string, values map[string][]byte) {
	values = j.dirty
	j.dirty = map[string][]byte{}
	return slices.Sorted(maps.Keys(values)), values
}

// Accepted returns the answer of a command that has succeeded. The table may be nil.
func (j *Journal) Accepted(t *catalog.Table) metastore.Answer {
	return metastore.Answer{TableReply: metastore.TableReply{Version: j.Counters.Version, Table: t}}
}

// Begin chooses the commit timestamp that a command gets if it creates a version. The timestamp exceeds both the closed
// timestamp and that of the last version. Entries of earlier releases have no clock, and get no timestamp.
func (j *Journal) Begin(clock uint64) {
	j.recent = j.recent[:0]
	j.Now = 0
	if clock != 0 {
		j.Now = max(clock, j.Counters.Closed+1, j.Counters.Timestamp+1)
	}
}

// Size returns the length of a record that was written since the last TakeDirty.
func (j *Journal) Size(kind byte, number uint64) int { return len(j.dirty[Key(kind, number)]) }

// NewVersion raises the metadata version.
func (j *Journal) NewVersion() { j.Counters.Version++ }

// Err returns the first failure to encode a record.
func (j *Journal) Err() error { return j.err }
