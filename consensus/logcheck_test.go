package consensus

import (
	"errors"
	"testing"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/raftpb"
)

// fixedLog has the entries 5 to 10, of term 3. It had committed 8 when its replica started in term 4.
type fixedLog struct{ dragonboat.ReadonlyLogReader }

func (fixedLog) GetRange() (uint64, uint64) { return 5, 10 }

func (fixedLog) NodeState() (raftpb.State, raftpb.Membership) {
	return raftpb.State{Term: 4, Commit: 8}, raftpb.Membership{}
}

func (fixedLog) Entries(low, _, _ uint64) ([]raftpb.Entry, error) {
	return []raftpb.Entry{{Index: low, Term: 3, Key: 100 + low}}, nil
}

func TestLostEntriesAreDetected(t *testing.T) {
	replicate := func(term, after, afterTerm uint64, entries ...raftpb.Entry) raftpb.Message {
		return raftpb.Message{Type: raftpb.Replicate, Term: term, LogIndex: after, LogTerm: afterTerm, Entries: entries}
	}
	for name, c := range map[string]struct {
		raftpb.Message
		want error
	}{
		"a heartbeat within the log":        {raftpb.Message{Type: raftpb.Heartbeat, Term: 4, Commit: 10}, nil},
		"a heartbeat beyond the log":        {raftpb.Message{Type: raftpb.Heartbeat, Term: 4, Commit: 11}, ErrRolledBack},
		"a deposed leader":                  {replicate(3, 7, 3, raftpb.Entry{Term: 2}), nil},
		"entries that were not committed":   {replicate(5, 8, 3, raftpb.Entry{Term: 5}), nil},
		"entries that were cut":             {replicate(5, 2, 1, raftpb.Entry{Term: 1}), nil},
		"the same entries":                  {replicate(5, 6, 3, raftpb.Entry{Term: 3, Key: 107}, raftpb.Entry{Term: 3, Key: 108}, raftpb.Entry{Term: 5}), nil},
		"another term before the entries":   {replicate(5, 8, 5), ErrOverwritten},
		"another term of an entry":          {replicate(5, 6, 3, raftpb.Entry{Term: 5}), ErrOverwritten},
		"another proposal in the same term": {replicate(4, 7, 3, raftpb.Entry{Term: 3, Key: 1}), ErrOverwritten},
	} {
		if err := lostEntriesIn(fixedLog{}, &c.Message); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func TestALeaderCommitsOnlyWhatItHasStored(t *testing.T) {
	for commit, want := range map[uint64]uint64{9: 9, 10: 10, 11: 10} {
		m := raftpb.Message{Type: raftpb.Replicate, Commit: commit}
		if limitCommitTo(fixedLog{}, &m); m.Commit != want {
			t.Errorf("commit %d is sent as %d, want %d", commit, m.Commit, want)
		}
	}
}
