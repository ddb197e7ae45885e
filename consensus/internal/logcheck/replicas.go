package logcheck

import (
	"encoding/binary"
	"maps"
	"path/filepath"
	"slices"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/groupcommit"
	"skein/consensus/internal/raftdir"
	"skein/storage"
)

// dragonboat's keys are part of the stored format. All numbers are big-endian.
//
//	kind (1 byte, twice), zero (2), group (8), replica (8), and for a snapshot its index (8)
const (
	lastIndexKind   = 3
	snapshotKind    = 5
	bootstrapKind   = 6
	replicaKeyBytes = 20
)

type replicaID struct{ group, replica uint64 }

// replicaLog has the bounds of one replica's log.
type replicaLog struct {
	replica uint64
	exists  bool   // The replica has a bootstrap record, which is written first and deleted with the log.
	last    uint64 // the index of the last entry
	// snapshot is the index of the last snapshot. The tablet store must have applied the entry needs, because the log
	// may lack the entries up to it.
	snapshot, needs uint64
	// received says that the snapshot came from a leader, and uninstalled that its file still has the rows.
	received, uninstalled bool
}

func (r *replicaLog) end() uint64 { return max(r.last, r.snapshot) }

func (s *store) log(id replicaID) *replicaLog {
	log := s.logs[id]
	if log == nil {
		log = &replicaLog{replica: id.replica}
		s.logs[id] = log
	}
	return log
}

// parseKey returns the kind 0 for a key that names no replica.
func parseKey(key []byte) (kind byte, id replicaID) {
	if len(key) < replicaKeyBytes || key[0] != key[1] {
		return 0, id
	}
	return key[0], replicaID{binary.BigEndian.Uint64(key[4:]), binary.BigEndian.Uint64(key[12:])}
}

// set applies the write of a key.
func (s *store) set(key, value []byte) (err error) {
	switch kind, id := parseKey(key); {
	case string(key) == groupcommit.CounterKey:
		s.writes, err = groupcommit.DecodeCounter(value)
	case string(key) == groupcommit.MarkerKey:
		s.marker = append(s.marker[:0], value...)
	case kind == bootstrapKind:
		s.log(id).exists = true
	case kind == lastIndexKind:
		_, err = binary.Decode(value, binary.BigEndian, &s.log(id).last)
	case kind == snapshotKind:
		var snapshot raftpb.Snapshot
		err = snapshot.Unmarshal(value)
		if log := s.log(id); snapshot.Index >= log.snapshot {
			log.snapshot, log.needs, log.received = snapshot.Index, snapshot.OnDiskIndex, !snapshot.Dummy
		}
	}
	return err
}

// delete applies the deletion of a key.
func (s *store) delete(key []byte) {
	if kind, id := parseKey(key); kind == bootstrapKind {
		delete(s.logs, id)
	}
}

// newest returns the log of each group's latest replica, which owns the group's rows in the tablet store.
func (l *Logs) newest() map[uint64]*replicaLog {
	newest := map[uint64]*replicaLog{}
	for _, s := range l.stores {
		for id, log := range s.logs {
			if other := newest[id.group]; log.exists && (other == nil || other.replica < id.replica) {
				newest[id.group] = log
			}
		}
	}
	return newest
}

// Applied has the tablet store's applied indexes by group. A group without an index has no readable rows.
type Applied map[uint64]uint64

// AppliedOf joins the applied index of the meta group with those of the tablets.
func AppliedOf(meta uint64, tablets map[catalog.TabletID]uint64) Applied {
	applied := make(Applied, len(tablets)+1)
	for id, index := range tablets {
		applied[uint64(id)] = index
	}
	applied[catalog.MetaGroupID] = meta
	return applied
}

// AppliedIn returns the applied indexes in a summary that has read the meta group.
func AppliedIn(store *storage.Summary) Applied {
	applied := Applied{catalog.MetaGroupID: store.Applied}
	for id, tablet := range store.Tablets {
		applied[uint64(id)] = tablet.Applied
	}
	return applied
}

// Compare returns a *raftdir.Damage if the logs and the tablet store contradict each other.
func (l *Logs) Compare(applied Applied) error {
	if err := l.Covers(applied); err != nil {
		return err
	}
	for _, group := range l.Unreplayable(applied) {
		// A tablet without rows is being removed, which deletes the rows before the log, or it fails when it is opened.
		if applied[group] > 0 || group == catalog.MetaGroupID {
			return raftdir.Damaged(filepath.Join(filepath.Dir(l.dir), "store"),
				"it has applied only entry %d of group %d, whose log was truncated beyond that", applied[group], group)
		}
	}
	return nil
}

// Covers returns a *raftdir.Damage if a log lacks an entry that the store has applied.
func (l *Logs) Covers(applied Applied) error {
	for _, group := range slices.Sorted(maps.Keys(applied)) {
		s, end := l.stores[group%groupcommit.Stores], uint64(0)
		if log, ok := l.groups[group]; ok {
			end = log.end()
		}
		if applied[group] > end && !s.unconverted {
			return s.lost("the log of group %d ends at entry %d, and the store has applied entry %d", group, end, applied[group])
		}
	}
	return nil
}

// Unreplayable lists the groups whose logs do not reach back to the store's applied index, in order.
func (l *Logs) Unreplayable(applied Applied) (groups []uint64) {
	for group, log := range l.groups {
		if applied[group] < log.needs && !log.uninstalled {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return groups
}
