package consensus

import (
	"errors"
	"slices"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"skein/consensus/internal/sleep"
	"skein/consensus/internal/transport"
)

// storedLog reads a replica's log from its store, whether or not dragonboat runs the replica.
type storedLog struct {
	db             raftio.ILogDB
	group, replica uint64
	snapshot       raftpb.Snapshot // the last one
	state          raftpb.State
	last           uint64 // the index of the last entry
}

// stored reads the state of a replica's log. The replica must not run meanwhile. A log without entries has the term 0.
func (l *raftLogs) stored(g *group) (log storedLog, err error) {
	defer l.recoverRead(g, &err)
	log = storedLog{db: l.shared, group: g.id, replica: g.replica}
	log.snapshot, err = l.shared.GetSnapshot(g.id, g.replica)
	if err != nil {
		return log, err
	}
	stored, err := l.shared.ReadRaftState(g.id, g.replica, log.snapshot.Index)
	if errors.Is(err, raftio.ErrNoSavedLog) {
		return log, nil
	}
	log.state, log.last = stored.State, log.snapshot.Index
	if stored.EntryCount > 0 {
		log.last = stored.FirstIndex + stored.EntryCount - 1
	}
	return log, err
}

// GetRange returns the indexes of the first entry after the snapshot, and of the last entry.
func (s storedLog) GetRange() (first, last uint64) { return s.snapshot.Index + 1, s.last }

// Entries returns the entries from low up to before high. It stops after the one that exceeds maxBytes.
func (s storedLog) Entries(low, high, maxBytes uint64) ([]raftpb.Entry, error) {
	entries, _, err := s.db.IterateEntries(nil, 0, s.group, s.replica, low, high, maxBytes)
	return entries, err
}

// maxTailBytes bounds what position reads of a log.
const maxTailBytes = 256 << 10

// position returns the position at which a replica can start asleep. It returns false if a start would have work to do:
// the log has a snapshot or a command that the store lacks, or an entry that is not known to be committed. applied is the
// store's index, which elections and membership changes do not advance.
func (l *raftLogs) position(g *group, applied uint64) (at sleep.Position, ok bool, err error) {
	defer l.recoverRead(g, &err)
	log, err := l.stored(g)
	if err != nil || log.state.Term <= transport.FoundingTerm || log.state.Commit != log.last || applied > log.last || applied < log.snapshot.OnDiskIndex {
		return at, false, err
	}
	if from := max(applied, log.snapshot.Index); from < log.last {
		tail, err := log.Entries(from+1, log.last+1, maxTailBytes)
		isCommand := func(e raftpb.Entry) bool { return !e.IsConfigChange() && len(e.Cmd) > 0 }
		if err != nil || uint64(len(tail)) != log.last-from || slices.ContainsFunc(tail, isCommand) {
			return at, false, err
		}
	}
	return sleep.Position{Term: log.state.Term, Index: log.last, Leader: log.state.Vote}, true, nil
}
