// Package ledger remembers when each local replica was scrubbed and compared, and what was found.
//
// The records are local to a node. They are in a record group of the store that has no Raft log, and that release 0.5
// never opens. Losing one only repeats or delays a check.
package ledger

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/base/walltime"
	"skein/internal/base/wire"
	"skein/storage"
)

const (
	// saveEvery is how often progress is saved. Findings are saved at once.
	saveEvery = 10 * time.Second
	saveBatch = 256
)

// Ledger has a Record for each local replica, by its Raft group. It is safe for concurrent use.
type Ledger struct {
	store  *storage.Store
	log    *slog.Logger
	urgent chan struct{} // capacity 1: a finding has changed

	mu      sync.Mutex
	records map[catalog.TabletID]Record
	dirty   map[catalog.TabletID]struct{}
}

// New returns an empty ledger.
func New(store *storage.Store, log *slog.Logger) *Ledger {
	return &Ledger{
		store: store, log: log, urgent: make(chan struct{}, 1),
		records: map[catalog.TabletID]Record{}, dirty: map[catalog.TabletID]struct{}{},
	}
}

// Load reads the records of the groups that exist. It discards the others, and those that it cannot read.
func (l *Ledger) Load(exists func(catalog.TabletID) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var unreadable error
	err := l.store.Records(storage.LocalGroup).Scan(nil, func(key, value []byte) error {
		if len(key) != 8 {
			return wire.ErrShort
		}
		id := catalog.TabletID(binary.BigEndian.Uint64(key))
		switch r, err := decode(value); {
		case err != nil:
			unreadable, l.dirty[id] = err, struct{}{}
		case exists(id):
			l.records[id] = r
		default:
			l.dirty[id] = struct{}{}
		}
		return nil
	})
	if err = errors.Join(err, unreadable); err != nil {
		l.log.Warn("the schedule of some scrubs and comparisons is unreadable, and starts again", "error", err)
	}
}

// Add returns the record of a replica. It makes a new one if the group has none, or that of another replica.
func (l *Ledger) Add(id catalog.TabletID, replica uint64) Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.records[id].Replica != replica {
		l.records[id], l.dirty[id] = Record{Replica: replica, Since: walltime.Now().UnixMilli()}, struct{}{}
	}
	return l.records[id]
}

// Remove deletes a group's record.
func (l *Ledger) Remove(id catalog.TabletID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.records, id)
	l.dirty[id] = struct{}{}
}

// Get returns a group's record, or the zero value.
func (l *Ledger) Get(id catalog.TabletID) Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.records[id]
}

// Update changes a replica's record, unless the replica was removed or replaced. change runs under the ledger's lock.
func (l *Ledger) Update(id catalog.TabletID, replica uint64, change func(*Record)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before, ok := l.records[id]
	if !ok || before.Replica != replica {
		return
	}
	after := before
	if change(&after); after != before {
		l.records[id], l.dirty[id] = after, struct{}{}
	}
	if after.Damage != before.Damage || after.Conflict != before.Conflict || after.PartialCommit != before.PartialCommit {
		select {
		case l.urgent <- struct{}{}:
		default:
		}
	}
}

// Run saves changes until ctx ends, and once more then.
func (l *Ledger) Run(ctx context.Context) {
	ticker := time.NewTicker(saveEvery)
	defer ticker.Stop()
	for last := false; !last; {
		urgent := false
		select {
		case <-ticker.C:
		case <-l.urgent:
			urgent = true
		case <-ctx.Done():
			last = true
		}
		if err := l.save(urgent); err != nil { // Mere progress waits for the store's next checkpoint.
			l.log.Warn("saving the progress of scrubs and comparisons failed", "error", err)
		}
	}
}

func (l *Ledger) save(durable bool) error {
	l.mu.Lock()
	changed := slices.Sorted(maps.Keys(l.dirty))
	l.mu.Unlock()
	if len(changed) == 0 || l.store.CheckSpace() != nil { // On a full disk, the records wait in memory.
		return nil
	}
	group := l.store.Records(storage.LocalGroup)
	for ids := range slices.Chunk(changed, saveBatch) {
		puts, deletes := l.take(ids)
		if err := group.Update(0, puts, deletes); err != nil {
			l.markDirty(ids)
			return err
		}
	}
	if !durable {
		return nil
	}
	return group.Sync()
}

// take encodes some changed records, and marks them as saved.
func (l *Ledger) take(ids []catalog.TabletID) (puts []storage.Record, deletes [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range ids {
		delete(l.dirty, id)
		if r, ok := l.records[id]; ok {
			puts = append(puts, storage.Record{Key: wire.BigEndian64(uint64(id)), Value: r.encode()})
		} else {
			deletes = append(deletes, wire.BigEndian64(uint64(id)))
		}
	}
	return puts, deletes
}

func (l *Ledger) markDirty(ids []catalog.TabletID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range ids {
		l.dirty[id] = struct{}{}
	}
}
