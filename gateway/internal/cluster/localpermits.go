package cluster

import (
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
)

// localPermitLife is how far ahead the only gateway permits a commit.
const localPermitLife = 200 * time.Millisecond

// localPermits replaces the lease in a cluster with a single gateway, which closes no timestamps ahead. A rename is
// acknowledged only when the permits for the old name have expired, and so follows their commits. A drop or a replace
// need not wait, because the worker fences the retired tablets.
type localPermits struct {
	mu sync.Mutex
	// until has an entry for each name that was written since the last change of the catalog.
	until map[permitted]uint64
}

type permitted struct {
	id           catalog.TableID
	schema, name string
}

// grant returns the end of a permit that begins at the timestamp now.
func (l *localPermits) grant(meta *metastore.MetaSnapshot, tables []*catalog.Table, now uint64) uint64 {
	until := hlc.TimestampOf(hlc.TimeOf(now).Add(localPermitLife))
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.until == nil {
		l.until = map[permitted]uint64{}
	}
	for _, t := range tables {
		// Only its creator writes a hidden table, and that write has committed before the table can be renamed.
		if _, stored := meta.Table(t.ID); stored && metastore.VisibleTable(meta, t.ID) == nil {
			continue
		}
		key := permitted{t.ID, t.Schema, t.Name}
		l.until[key] = max(l.until[key], until)
	}
	return until
}

// outstanding returns the time until all permits for renamed tables have expired. It removes expired permits.
func (l *localPermits) outstanding(snap *Snapshot, now uint64) (longest time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, until := range l.until {
		if until < now {
			delete(l.until, key)
		} else if t, ok := snap.TableByID(key.id); ok && !sameName(t, key.schema, key.name) {
			longest = max(longest, hlc.TimeOf(until).Sub(hlc.TimeOf(now))+time.Microsecond)
		}
	}
	return longest
}
