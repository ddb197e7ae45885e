package iceberg

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"skein/internal/files/lake"
	"skein/internal/files/store"
	"skein/sqlstate"
)

// timeline is metadata with the parts that only time travel needs.
type timeline struct {
	table *metadata
	byID  map[int64]*snapshot

	// Log has each change of the current snapshot, oldest first.
	Log []struct {
		ID        int64 `json:"snapshot-id"`
		Timestamp int64 `json:"timestamp-ms"`
	} `json:"snapshot-log"`
	Refs map[string]namedSnapshot `json:"refs"`
}

// namedSnapshot is a tag or a branch.
type namedSnapshot struct {
	ID   int64  `json:"snapshot-id"`
	Type string `json:"type"`
}

// origin is where one version of a table's metadata comes from.
type origin struct {
	key     timelineKey
	read    func(context.Context) (*metadata, error)
	movable bool // see metadata.describe
}

// timelineKey names a timeline in a lake.Cache.
type timelineKey string

// open finds the snapshot of a request. All times and tags of one snapshot have the same key.
func (o origin) open(ctx context.Context, s *store.Store, r lake.Request) (*lake.Table, error) {
	at, read := r.At, o.read
	var head *int64 // of a branch, which has the table's current columns
	if r.Ref != "" || !r.Time.IsZero() {
		t, err := o.timeline(ctx, r.Cache)
		if err != nil {
			return nil, err
		}
		if r.Ref != "" {
			at, head, err = t.named(r.Ref, r.RefType)
		} else {
			at, err = t.currentAt(r.Time)
		}
		if err != nil {
			return nil, err
		}
		read = func(context.Context) (*metadata, error) {
			m := *t.table
			m.CurrentSnapshot = cmp.Or(head, m.CurrentSnapshot)
			return &m, nil
		}
	}
	return &lake.Table{
		Key: fmt.Sprintf("%s %s %s", o.key, atText(at), atText(head)),
		Load: func(ctx context.Context) (*lake.Snapshot, error) {
			m, err := read(ctx)
			if err != nil {
				return nil, err
			}
			return m.describe(ctx, s, at, o.movable)
		},
		History: func(ctx context.Context, list string) (*lake.History, error) {
			t, err := o.timeline(ctx, r.Cache)
			if err != nil {
				return nil, err
			}
			return t.history(list)
		},
	}, nil
}

func (o origin) timeline(ctx context.Context, cache *lake.Cache) (*timeline, error) {
	if t, ok := cache.Get(o.key).(*timeline); ok {
		return t, nil
	}
	m, err := o.read(ctx)
	if err != nil {
		return nil, err
	}
	t := &timeline{table: m, byID: map[int64]*snapshot{}}
	if err := json.Unmarshal(m.text, t); err != nil {
		return nil, damaged(m.name, "%v", err)
	}
	for i, s := range m.Snapshots {
		t.byID[s.ID] = &m.Snapshots[i]
	}
	if t.Refs == nil {
		t.Refs = map[string]namedSnapshot{}
	}
	if current := t.find(m.CurrentSnapshot); current != nil { // Old writers imply it.
		t.Refs["main"] = namedSnapshot{current.ID, "branch"}
	}
	cache.Put(o.key, t, 2*len(m.text)+itemBytes*len(m.Snapshots))
	return t, nil
}

// find returns nil for nil, and for a snapshot that has expired.
func (t *timeline) find(id *int64) *snapshot {
	if id == nil {
		return nil
	}
	return t.byID[*id]
}

// named returns the snapshot of a tag or of a branch. It returns neither for the main branch, which may have none.
func (t *timeline) named(name, wanted string) (tag, branch *int64, _ error) {
	switch ref, ok := t.Refs[name]; {
	case name == "main" && wanted != "tag":
		return nil, nil, nil
	case !ok || wanted != "" && wanted != ref.Type:
		return nil, nil, sqlstate.New(sqlstate.InvalidParameter, "%s has no %s %q", t.table.name, cmp.Or(wanted, "tag or branch"), name).
			WithHint("iceberg_refs lists its tags and branches.")
	case t.byID[ref.ID] == nil:
		return nil, nil, damaged(t.table.name, "it lacks snapshot %d of %q", ref.ID, name)
	case ref.Type == "branch":
		return nil, &ref.ID, nil
	default:
		return &ref.ID, nil, nil
	}
}

// currentAt returns the snapshot that was current at a time, or nil for the table as it is.
func (t *timeline) currentAt(at time.Time) (*int64, error) {
	ms, next := at.UnixMilli(), t.table.LastUpdated
	for i, e := range slices.Backward(t.Log) {
		kept := t.byID[e.ID] != nil
		if e.Timestamp <= ms {
			if kept && (e.Timestamp == ms || !t.gapAfter(i)) {
				return &e.ID, nil
			}
			break
		}
		if kept {
			next = e.Timestamp
		}
	}
	// The log is optional, and has no entry for a table without a snapshot.
	if next > 0 && ms >= next && !slices.ContainsFunc(t.table.Snapshots, func(s snapshot) bool { return s.Timestamp > ms }) {
		return nil, nil
	}
	return nil, lake.NoHistory(t.table.name, at, next)
}

// gapAfter reports whether the log may lack the successor of an entry. pyiceberg removes the entry
// of an expired snapshot, but keeps those before it.
func (t *timeline) gapAfter(i int) bool {
	s := t.byID[t.Log[i].ID]
	if i == len(t.Log)-1 {
		return s != t.find(t.table.CurrentSnapshot)
	}
	switch next := t.byID[t.Log[i+1].ID]; {
	case next == nil:
		return false
	case next == s: // The snapshot was made current again, so another one was current in between.
		return true
	default:
		return next.Timestamp > s.Timestamp && t.find(next.Parent) == nil && next.Sequence != s.Sequence+1
	}
}
