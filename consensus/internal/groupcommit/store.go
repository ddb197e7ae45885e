package groupcommit

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

// Store has the methods of a Pebble database that a LogDB needs.
type Store interface {
	Get(key []byte) ([]byte, io.Closer, error)
	NewBatch(options ...pebble.BatchOption) *pebble.Batch
	LogData(data []byte, options *pebble.WriteOptions) error
}

// Skein's keys sort between dragonboat's kinds of keys, so that no iterator finds them.
const (
	// MarkerKey has the position of the last record that a store has received from the WAL.
	MarkerKey = "\x02\x03skein-wal"
	// CounterKey has a store's write counter, which follows each write and grows by one. A gap in its values therefore shows
	// a lost write. Release 0.5 leaves it unchanged.
	CounterKey = "\x02\x03skein-writes"
)

// DecodeCounter decodes the value of CounterKey, which is nil in a store without it.
func DecodeCounter(value []byte) (uint64, error) {
	counter, n := binary.Uvarint(value)
	if n != len(value) {
		return 0, fmt.Errorf("the write counter %x is malformed", value)
	}
	return counter, nil
}

// store is one of dragonboat's log stores.
type store struct {
	db Store
	// record is a buffer of the store's only step worker.
	record []byte
	// writes is the write counter. It changes under mu.
	writes atomic.Uint64

	// mu keeps other writes from getting between a record's write and its marker. It also guards votes.
	mu    sync.Mutex
	votes map[raftio.NodeInfo]vote // as last stored in this process
}

// vote is the part of a replica's state that Raft needs durable.
type vote struct{ term, candidate uint64 }

func (s *store) open(db Store) error {
	s.db, s.votes = db, map[raftio.NodeInfo]vote{}
	value, err := s.get(CounterKey)
	if err != nil {
		return err
	}
	writes, err := DecodeCounter(value)
	s.writes.Store(writes)
	return err
}

// sync makes the store's writes durable, because Pebble syncs its log in order. It returns their counter.
func (s *store) sync() (writes uint64, _ error) {
	writes = s.writes.Load()
	return writes, s.db.LogData(nil, pebble.Sync)
}

// get returns nil for a missing key.
func (s *store) get(key string) ([]byte, error) {
	value, closer, err := s.db.Get([]byte(key))
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return slices.Clone(value), closer.Close()
}

// write runs a write of dragonboat and counts it. It moves the marker to at, which is zero for a write that bypasses the
// WAL. A crash before that repeats only this write, which is harmless because it is the store's last.
func (s *store) write(at position, save func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := save(); err != nil {
		return err
	}
	var counter [binary.MaxVarintLen64]byte
	batch := s.db.NewBatch()
	err := batch.Set([]byte(CounterKey), binary.AppendUvarint(counter[:0], s.writes.Load()+1), nil)
	if at != (position{}) {
		err = errors.Join(err, batch.Set([]byte(MarkerKey), at.encode(), nil))
	}
	if err = errors.Join(err, batch.Commit(pebble.NoSync), batch.Close()); err != nil {
		return err
	}
	s.writes.Add(1)
	return nil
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
