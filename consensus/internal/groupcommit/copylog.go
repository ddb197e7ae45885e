package groupcommit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

// copyBytes is how much of a log CopyLog holds in memory.
const copyBytes = 4 << 20

// CopyLog gives a new replica the log of a stopped one, whose state machine it takes over. That must durably have the log's
// snapshot, whose file is not copied.
//
// The new replica exists only with its bootstrap record, which is written last. An interrupted copy may thus be repeated.
func (l *LogDB) CopyLog(ctx context.Context, group, from, to uint64) error {
	snapshot, err := l.GetSnapshot(group, from)
	if err != nil {
		return err
	}
	stored, err := l.ReadRaftState(group, from, snapshot.Index)
	if err != nil && !errors.Is(err, raftio.ErrNoSavedLog) {
		return err
	}
	save := func(u raftpb.Update) error {
		u.ShardID, u.ReplicaID = group, to
		number := storeOf(group)
		// The store's lock keeps its step worker from using the same buffers meanwhile.
		return l.writeThrough(number, func() error { return l.ILogDB.SaveRaftState([]raftpb.Update{u}, uint64(number)+1) })
	}
	err = save(raftpb.Update{State: stored.State, Snapshot: raftpb.Snapshot{
		ShardID: group, Index: snapshot.Index, Term: snapshot.Term, OnDiskIndex: snapshot.OnDiskIndex,
		Membership: snapshot.Membership, Type: snapshot.Type, Dummy: true,
	}})
	if err != nil {
		return err
	}
	for next, end := snapshot.Index+1, stored.FirstIndex+stored.EntryCount; next < end; {
		entries, _, err := l.IterateEntries(nil, 0, group, from, next, end, copyBytes)
		if err != nil || len(entries) == 0 {
			return fmt.Errorf("reading entry %d: %w", next, cmp.Or(err, io.ErrUnexpectedEOF))
		}
		if err := errors.Join(save(raftpb.Update{EntriesToSave: entries}), context.Cause(ctx)); err != nil {
			return err
		}
		next += uint64(len(entries))
	}
	return l.SaveBootstrapInfo(group, to, raftpb.NewBootstrapInfo(true, raftpb.OnDiskStateMachine, nil))
}
