// Package logcheck finds out whether the Raft directory of a stopped node has lost anything that was synced.
//
// It changes no file, and must run before dragonboat opens the directory. Pebble takes the first invalid record of a log
// for its end, and then deletes that log, which destroys both the rest and the evidence.
//
// The checks compare files with each other:
//
//   - Each log store has all writes that the sync record counts, without a gap. See groupcommit.SyncRecord.
//   - The shared WAL has its recorded size and records, and continues each replica's log without a gap.
//   - Each replica's applied index in the tablet store lies between its log's snapshot and its last entry.
package logcheck

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"skein/consensus/internal/datadir"
	"skein/consensus/internal/generation"
	"skein/consensus/internal/groupcommit"
	"skein/consensus/internal/raftdir"
)

// Logs describes a Raft directory as the next start will have it.
type Logs struct {
	// Damages lists the damaged files. If there are any, the logs are those that could still be read.
	Damages []*raftdir.Damage

	dir     string
	stores  [groupcommit.Stores]*store
	groups  map[uint64]*replicaLog // see newest
	crashed bool                   // The directory has a shared WAL.
	failure error                  // of reads that say nothing about the content, such as a denied permission
}

// Inspect reads the Raft directory within a data directory. The error says that the check could not be made.
func Inspect(ctx context.Context, dataDir string, deployment uint64) (*Logs, error) {
	l := &Logs{dir: filepath.Join(dataDir, "raft")}
	hostname, err := raftdir.StoredHostname(l.dir)
	l.note(err)
	l.note(raftdir.VerifyFlagFile(filepath.Join(l.dir, raftdir.IDFile)))
	l.note(generation.Verify(dataDir, datadir.ReadSpare(dataDir).Generations))
	var reads sync.WaitGroup
	for i := range l.stores {
		l.stores[i] = &store{dir: raftdir.Store(l.dir, hostname, deployment, i), logs: map[replicaID]*replicaLog{}}
		reads.Go(func() { l.stores[i].err = l.stores[i].read(ctx) })
	}
	reads.Wait()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	record, err := l.syncRecord()
	l.note(err)
	for i, s := range l.stores {
		if s.err == nil && s.writes < record.Writes[i] {
			s.err = s.lost("the store has %d writes, and %d were synced", s.writes, record.Writes[i])
		}
		l.note(s.err)
	}
	l.note(l.replayWAL(record))
	l.verifySnapshots(ctx)
	l.groups = l.newest()
	return l, errors.Join(l.failure, context.Cause(ctx))
}

// note records an error as a damage or as a failure of the check.
func (l *Logs) note(err error) {
	if read, ok := errors.AsType[*fs.PathError](err); ok {
		err = classify(read.Path, err)
	}
	if damage, ok := errors.AsType[*raftdir.Damage](err); ok {
		l.Damages = append(l.Damages, damage)
	} else if l.failure == nil {
		l.failure = err
	}
}

// Unverified reports whether only Compare can find a loss: a release without a sync record has crashed in the directory, or
// all its files are gone.
func (l *Logs) Unverified() bool {
	counted := slices.ContainsFunc(l.stores[:], func(s *store) bool { return s.writes > 0 })
	return !counted && (l.crashed || l.stores[0].manifest() == "")
}

// Err returns the first damage, or nil.
func (l *Logs) Err() error {
	if len(l.Damages) == 0 {
		return nil
	}
	return l.Damages[0]
}

// syncRecord returns a record that claims nothing for a directory which only earlier releases have used.
func (l *Logs) syncRecord() (record groupcommit.SyncRecord, _ error) {
	path := filepath.Join(l.dir, groupcommit.SyncRecordName)
	file, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		for _, s := range l.stores {
			if s.writes > 0 { // The file is created before the first write is counted.
				return record, raftdir.Damaged(path, "it is missing")
			}
		}
		return record, nil
	}
	if err != nil {
		return record, err
	}
	if record, err = groupcommit.DecodeSyncRecord(file); err != nil {
		return record, raftdir.Damaged(path, "%w", err)
	}
	if opening, err := l.stores[0].dir.Opening(); err == nil && opening > record.Opening {
		record = groupcommit.SyncRecord{Writes: record.Writes}
	}
	return record, nil
}

// replayWAL checks the shared WAL, and extends the logs in memory as a start would on disk.
func (l *Logs) replayWAL(record groupcommit.SyncRecord) error {
	path := filepath.Join(l.dir, groupcommit.FileName)
	file, err := os.ReadFile(path)
	missing := errors.Is(err, fs.ErrNotExist)
	switch {
	case missing && record.WALBytes > 0:
		return raftdir.Damaged(path, "it is missing")
	case missing:
		return nil
	case err != nil:
		return err
	}
	l.crashed = true
	if err := record.CheckWAL(file); err != nil {
		return raftdir.Damaged(path, "%w", err)
	}
	var markers [groupcommit.Stores][]byte
	for i, s := range l.stores {
		markers[i] = s.marker
	}
	pending, err := groupcommit.Pending(file, markers)
	if err != nil {
		return raftdir.Damaged(path, "%w", err)
	}
	for _, write := range pending {
		s := l.stores[write.Store]
		for _, u := range write.Updates {
			entries := u.EntriesToSave
			if len(entries) == 0 {
				continue
			}
			log := s.log(replicaID{u.ShardID, u.ReplicaID})
			if entries[0].Index > log.end()+1 && s.err == nil {
				s.err = s.lost("the log of group %d ends at entry %d, and the shared WAL continues at %d", u.ShardID, log.end(), entries[0].Index)
				l.note(s.err)
			}
			log.last = entries[len(entries)-1].Index
		}
	}
	return nil
}
