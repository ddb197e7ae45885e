package cataloglog

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sort"

	"skein/internal/base/compat"
	"skein/internal/base/retention"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
	"skein/internal/proto/staging"
)

// Reader has what the reply to one poll needs. Later commands do not affect it.
type Reader struct {
	lost        string
	after, upTo int64
	wantCatalog bool
	current     *metastore.MetaSnapshot
	// entries are all those after the start of the interval.
	entries []*entry
}

// Reader returns the Reader for a poll that the log has recorded.
func (l *Log) Reader(r metastore.PollChain) Reader {
	c, _ := l.chain(r.ID)
	after := cmp.Or(r.After, max(r.UpTo, c.Began))
	reader := Reader{lost: c.Lost, after: after, upTo: max(r.UpTo, after), wantCatalog: r.WantCatalog || r.After == 0, current: l.catalog()}
	if c.Lost == "" && after < max(c.Began, l.head.Floor) {
		reader.lost = lostTrimmed
	}
	if reader.lost == "" {
		reader.entries = slices.Clone(l.entries[countUpTo(l.entries, after):])
	}
	return reader
}

func countUpTo(entries []*entry, moment int64) int {
	return sort.Search(len(entries), func(i int) bool { return entries[i].moment() > moment })
}

// Reply answers the poll. Its Written has all tables of the interval, and it lacks Now.
func (r Reader) Reply(ctx context.Context) (*archiveproto.Reply, error) {
	reply := &archiveproto.Reply{Cluster: r.current.ClusterID, Lost: r.lost}
	if r.lost != "" {
		return reply, nil
	}
	reply.UpTo = r.end()
	reply.More = reply.UpTo < r.upTo
	if r.upTo == r.after && !r.wantCatalog {
		return reply, nil
	}
	undo, err := undoOf(ctx, r.entries)
	if err != nil {
		return nil, err
	}
	reply.Versions, err = versionsOf(ctx, r.entries[:countUpTo(r.entries, reply.UpTo)])
	if err != nil {
		return nil, err
	}
	current := archiveproto.Lasting(r.current)
	latest := positionsOf(current.Sequences)
	reply.Resets = resetsAfter(r.entries, r.after, reply.UpTo)
	first := archiveproto.Apply(current, undo)
	listObjects(reply, first, latest)
	if r.wantCatalog {
		reply.Catalog = archiveproto.Content(first)
		if staging.HasNumerics(current.Tables, current.Objects) && !staging.HasNumerics(first.Tables, first.Objects) {
			reply.Catalog.Compatibility = compat.Cluster{} // The log lacks the versions, and the finalization may be among the undone changes.
		}
		reply.Catalog.Sequences = archiveproto.PlaceAll(reply.Catalog.Sequences, r.after, reply.Resets, latest)
	}
	return reply, nil
}

// end returns the last moment of the reply. The changes of one moment are never divided.
func (r Reader) end() int64 {
	size := 0
	for _, e := range r.entries {
		if size += len(e.Redo); size >= retention.CatalogReplyBytes {
			return min(e.moment(), r.upTo)
		}
	}
	return r.upTo
}

// listObjects fills Written and Positions with what the first catalog has, or a version adds. It drops the resets of
// other sequences.
func listObjects(reply *archiveproto.Reply, first *metastore.MetaSnapshot, latest positions) {
	tables, sequences := slices.Clip(first.Tables), slices.Clip(first.Sequences)
	for _, v := range reply.Versions {
		tables, sequences = append(tables, v.Tables.Changed...), append(sequences, v.Sequences.Changed...)
	}
	for _, t := range tables {
		reply.Written = append(reply.Written, t.ID)
	}
	slices.Sort(reply.Written)
	existed := positions{}
	for _, q := range sequences {
		existed[q.ID] = archiveproto.Position{ID: q.ID}.Merge(latest[q.ID]) // A dropped one has only its resets.
	}
	reply.Resets = slices.DeleteFunc(reply.Resets, func(r archiveproto.Reset) bool { return existed[r.ID].ID == 0 })
	reply.Written, reply.Positions = slices.Compact(reply.Written), existed.list()
}

// versionsOf returns the net change of each moment that has one.
func versionsOf(ctx context.Context, entries []*entry) (versions []archiveproto.Version, _ error) {
	for len(entries) > 0 {
		at := entries[0].moment()
		same := entries[:countUpTo(entries, at)]
		entries = entries[len(same):]
		deltas, err := decode(ctx, same, func(e *entry) []byte { return e.Redo })
		if err != nil {
			return nil, err
		}
		net := archiveproto.Compose(deltas)
		if len(deltas) > 1 { // One may take back what another did.
			undo, err := undoOf(ctx, same)
			if err != nil {
				return nil, err
			}
			none := &metastore.MetaSnapshot{}
			net, _ = archiveproto.Diff(archiveproto.Apply(none, undo), archiveproto.Apply(none, net))
		}
		if !net.Empty() {
			versions = append(versions, archiveproto.Version{At: at, Delta: net})
		}
	}
	return versions, nil
}

func undoOf(ctx context.Context, entries []*entry) (archiveproto.Delta, error) {
	deltas, err := decode(ctx, entries, func(e *entry) []byte { return e.Undo })
	slices.Reverse(deltas)
	return archiveproto.Compose(deltas), err
}

func decode(ctx context.Context, entries []*entry, side func(*entry) []byte) (deltas []archiveproto.Delta, _ error) {
	for _, e := range entries {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if side(e) == nil {
			continue
		}
		var d archiveproto.Delta
		if err := json.Unmarshal(side(e), &d); err != nil {
			return nil, fmt.Errorf("reading entry %d of the catalog log: %w", e.Timestamp, err)
		}
		deltas = append(deltas, d)
	}
	return deltas, nil
}
