package metastore

import (
	"cmp"
	"math"
	"slices"

	"skein/catalog"
)

// SnapshotReply answers a SnapshotRequest. Without Changed, its JSON is that of a MetaSnapshot.
type SnapshotReply struct {
	MetaSnapshot
	// Changed marks a delta. The fields that it tracks then have only the elements with its keys, if those still exist.
	Changed *ChangeSet `json:"changed,omitempty"`
}

// RequestAfter returns the request of a reader that has a snapshot, which may be empty.
func RequestAfter(known *MetaSnapshot, stale bool) SnapshotRequest {
	r := SnapshotRequest{Stale: stale, Known: known.Version}
	if known.Version != 0 {
		r.Delta, r.KnownTimestamp = true, known.Timestamp
	}
	return r
}

// RequestWithoutTables asks any replica for the nodes, keys and settings. It claims to know all tables, so a worker of
// any release omits their descriptors.
func RequestWithoutTables() SnapshotRequest {
	return SnapshotRequest{Stale: true, Known: math.MaxUint64}
}

// ReplyTo answers a request from a snapshot. The reply has everything if the difference is not known.
func ReplyTo(r SnapshotRequest, s *MetaSnapshot) *SnapshotReply {
	if !r.Delta {
		return &SnapshotReply{MetaSnapshot: *s.Abridge(r.Known)}
	}
	reply := &SnapshotReply{MetaSnapshot: *s}
	switch changes, timestamp := s.log.since(r.Known); {
	case r.Known > s.Version: // The reader keeps what it has.
		reply.Changed = &ChangeSet{}
	case changes != nil && timestamp == r.KnownTimestamp:
		reply.Changed = changes
	default:
		return reply
	}
	for _, f := range keyedFields {
		f.narrow(&reply.MetaSnapshot, reply.Changed)
	}
	return reply
}

// Resolve turns the reply to RequestAfter(known) into an indexed snapshot that shares the unchanged elements with
// known. It reports false if the reply does not fit known. The catalog of a result that is older than known is undefined.
func (r *SnapshotReply) Resolve(known *MetaSnapshot) (*MetaSnapshot, bool) {
	s := &r.MetaSnapshot
	switch {
	case r.Changed == nil:
		if !s.Complete(known) {
			return nil, false
		}
	case s.ClusterID != known.ClusterID:
		return nil, false
	default:
		for _, f := range keyedFields {
			f.widen(s, r.Changed, known)
		}
	}
	Index(s, known)
	return s, true
}

// ForGateway returns what a gateway would read of a worker's snapshot, without encoding it.
func ForGateway(s *MetaSnapshot) *MetaSnapshot {
	out := *s
	out.Reports, out.Space, out.CommitRecords, out.Dropped, out.leases, out.log = nil, nil, nil, nil, nil, changeLog{}
	return &out
}

// Abridge returns the snapshot with only the ids of the visible and retired tables that have not changed since a version.
// It answers a request that asks for no delta.
func (s *MetaSnapshot) Abridge(known uint64) *MetaSnapshot {
	changes, _ := s.log.since(min(known, s.Version))
	if known == 0 || changes == nil {
		return s
	}
	short := *s
	short.Tables, short.OmittedTables = omitUnchanged(relationList.Key, s.Tables, changes.Tables)
	short.Retired, short.OmittedRetired = omitUnchanged(retiredList.Key, s.Retired, changes.Retired)
	return &short
}

func omitUnchanged[T any](id func(T) catalog.TableID, list []T, changed []catalog.TableID) (kept []T, omitted []catalog.TableID) {
	kept = []T{}
	for _, e := range list {
		if _, ok := slices.BinarySearch(changed, id(e)); ok {
			kept = append(kept, e)
		} else {
			omitted = append(omitted, id(e))
		}
	}
	return kept, omitted
}

// Complete reverses Abridge in a snapshot that is not shared yet. It reports false if known lacks
// an omitted table, as it may if it is newer.
func (s *MetaSnapshot) Complete(known *MetaSnapshot) bool {
	for _, id := range s.OmittedTables {
		at, ok := slices.BinarySearchFunc(known.Tables, id, func(t *catalog.Table, id catalog.TableID) int { return cmp.Compare(t.ID, id) })
		if !ok || known.ClusterID != s.ClusterID {
			return false
		}
		s.Tables = append(s.Tables, known.Tables[at])
	}
	slices.SortFunc(s.Tables, func(a, b *catalog.Table) int { return cmp.Compare(a.ID, b.ID) })
	for _, id := range s.OmittedRetired {
		r, ok := known.RetiredByID(id)
		if !ok || known.ClusterID != s.ClusterID {
			return false
		}
		s.Retired = append(s.Retired, r)
	}
	slices.SortFunc(s.Retired, func(a, b RetiredTable) int { return cmp.Compare(a.Table.ID, b.Table.ID) })
	s.OmittedTables, s.OmittedRetired = nil, nil
	return true
}
