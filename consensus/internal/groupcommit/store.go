package groupcommit

import (
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

// Store has the methods of a Pebble database that a LogDB needs.
type Store interface {
	Get(key []byte) ([]byte, io.Closer, error)
	Set(key, value []byte, options *pebble.WriteOptions) error
	LogData(data []byte, options *pebble.WriteOptions) error
}

// markerKey has the position of the last record that a store has received. It sorts between dragonboat's kinds of keys, so
// that no iterator finds it.
var markerKey = []byte("\x02\x03skein-wal")

// store is one of dragonboat's log stores.
type store struct {
	db Store
	// record is a buffer of the store's only step worker.
	record []byte

	// mu keeps other writes from getting between a record's write and its marker. It also guards votes.
	mu    sync.Mutex
	votes map[raftio.NodeInfo]vote // as last stored in this process
}

// vote is the part of a replica's state that Raft needs durable.
type vote struct{ term, candidate uint64 }

// sync makes the store's writes durable, because Pebble syncs its log in order.
func (s *store) sync() error { return s.db.LogData(nil, pebble.Sync) }

// marker returns the position of the last record that the store has received.
func (s *store) marker() (position, error) {
	value, closer, err := s.db.Get(markerKey)
	if errors.Is(err, pebble.ErrNotFound) {
		return position{}, nil
	}
	if err != nil {
		return position{}, err
	}
	at, err := decodePosition(value)
	return at, errors.Join(err, closer.Close())
}

// receive runs the write of a record, and moves the marker. A crash between the two repeats only this write, which is
// harmless because it is the store's last.
func (s *store) receive(at position, write func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := write(); err != nil {
		return err
	}
	return s.db.Set(markerKey, at.encode(), pebble.NoSync)
}

// delay returns for how long some updates may stay without a sync, or 0 if they may not. It records their votes.
func (s *store) delay(updates []raftpb.Update) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	delay := commitIndexDelay
	for i := range updates {
		u := &updates[i]
		if !raftpb.IsEmptyState(u.State) {
			replica, now := raftio.GetNodeInfo(u.ShardID, u.ReplicaID), vote{u.Term, u.Vote}
			if s.votes[replica] != now {
				s.votes[replica], delay = now, 0
			}
		}
		if changesMembers(u) {
			delay = 0
		}
		for j := range u.EntriesToSave {
			if delay = min(delay, entryDelay); u.EntriesToSave[j].ClientID != DeferredClient {
				delay = 0
			}
		}
	}
	return delay
}

// changesMembers reports whether an update applies a change of membership. Its commit index, which an earlier update may have
// brought, must then be durable, or a restart would bring the old members back.
func changesMembers(u *raftpb.Update) bool {
	return slices.ContainsFunc(u.CommittedEntries, func(e raftpb.Entry) bool { return e.IsConfigChange() })
}
