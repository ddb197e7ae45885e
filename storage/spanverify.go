package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/schema/roworigin"
	"skein/storage/internal/chunks"
	"skein/storage/internal/command"
	"skein/storage/internal/compaction"
	"skein/storage/internal/manifest"
	"skein/storage/internal/rowsum"
)

// maxRefusal bounds Abandon.Reason.
const maxRefusal = 1024

// VerifiesSpan reports whether a node is to call VerifySpan.
func (t *Tablet) VerifiesSpan(node catalog.NodeID) bool {
	return t.views.current().toVerify(node) != nil
}

func (v *view) toVerify(node catalog.NodeID) *claim {
	// The rows of a replica that has yet to switch may be in an older object.
	if c := v.spans.open; c != nil && c.offer != nil && !c.returns() && c.offer.Verifier == node && len(v.installed) == 0 {
		return c
	}
	return nil
}

// VerifySpan reads the object of the claim that was offered to a node, and compares it with the replica's own rows, because the
// copies of all replicas are about to become that one. It then installs the claim, or abandons it with the reason.
func (t *Tablet) VerifySpan(ctx context.Context, node catalog.NodeID, propose func(context.Context, Command) error) error {
	pin := &Snapshot{tablet: t, view: t.views.pin()}
	defer pin.Release()
	c := pin.view.toVerify(node)
	if c == nil {
		return nil
	}
	err := t.compareSpan(ctx, pin.view, c)
	if err == nil {
		return propose(ctx, command.Install{ClaimID: c.ClaimID})
	}
	if stopped := cmp.Or(context.Cause(ctx), t.Err()); stopped != nil {
		return stopped
	}
	reason := fmt.Sprintf("node %d: %v", node, err)
	return errors.Join(err, propose(ctx, command.Abandon{ClaimID: c.ClaimID, Reason: reason[:min(len(reason), maxRefusal)]}))
}

// spanComparison compares the items of a claim with the rows that a replica has in their span.
type spanComparison struct {
	tablet   *Tablet
	defaults *columnDefaults
	reader   *chunks.Reader
	live     *idSet  // the replica's live rows in the span
	ids      []int64 // of the last fingerprint
}

func (t *Tablet) compareSpan(ctx context.Context, v *view, c *claim) error {
	items, err := t.loadItems(v, c)
	if err != nil {
		return err
	}
	// A column that has just been dropped does not count, and one that this replica has yet to learn must.
	table := roworigin.With(t.Table())
	if slices.ContainsFunc(items, func(s *manifest.Entry) bool { return compaction.HasUnknownColumn(table, s.Meta) }) {
		return errors.New("the replica does not know all columns of the rows yet")
	}
	x := spanComparison{tablet: t, defaults: t.store.defaultsOf(table)}
	x.reader = x.defaults.reader(v).Once()
	from, to := segmentsIn(v.manifest, c.First, c.End)
	own, err := readOwnRows(x.reader, v.manifest[from:to], c.First, c.End, everythingExpired)
	if err != nil {
		return err
	}
	x.live = &own.live
	equal, theirs, mine, err := x.pairEqualSegments(items, v.manifest[from:to])
	if err != nil {
		return err
	}
	if err := x.readChunks(ctx, equal); err != nil {
		return err
	}
	got, err := x.sum(ctx, theirs)
	if err != nil {
		return err
	}
	want, err := x.sum(ctx, mine)
	if err == nil && !slices.Equal(got, want) {
		return fmt.Errorf("the rows with the ids %d to %d differ from those of the leader; run a consistency check of the table", c.First, c.End-1)
	}
	return err
}

// pairEqualSegments returns the items that have the same ids and chunks as an own segment, and the rest of both lists. Replicas
// mostly arrive at the same segments, which then need not be decoded.
func (x *spanComparison) pairEqualSegments(items, own []*manifest.Entry) (equal, otherItems, otherOwn []*manifest.Entry, _ error) {
	unpaired := make(map[string]*manifest.Entry, len(own))
	for _, s := range own {
		key, err := x.fingerprint(s)
		if err != nil {
			return nil, nil, nil, err
		}
		unpaired[key] = s
	}
	paired := map[uint64]bool{}
	for _, s := range items {
		key, err := x.fingerprint(s)
		if err != nil {
			return nil, nil, nil, err
		}
		if unpaired[key] == nil {
			otherItems = append(otherItems, s)
			continue
		}
		equal, paired[unpaired[key].ID] = append(equal, s), true
		delete(unpaired, key)
	}
	return equal, otherItems, slices.DeleteFunc(slices.Clone(own), func(s *manifest.Entry) bool { return paired[s.ID] }), nil
}

// fingerprint has the checksums of a segment's ids and chunks. The ids are decoded, because a skeleton may store them in another form.
func (x *spanComparison) fingerprint(s *manifest.Entry) (_ string, err error) {
	x.ids, err = s.ReadIDs(x.reader, x.ids[:0], 0, s.Meta.Rows)
	b := appendNumbers(nil, uint64(s.Meta.Rows), xxhash.Sum64(columnar.Bytes(x.ids)))
	for i := range s.Meta.Columns {
		c := &s.Meta.Columns[i]
		b = appendNumbers(b, uint64(c.ID), uint64(c.Chunk.Size), uint64(c.Chunk.Checksum))
	}
	return string(b), err
}

// readAheadOf prefetches the first segments of a list.
func (x *spanComparison) readAheadOf(segments []*manifest.Entry) {
	for i, bytes := 0, int64(0); i < len(segments) && bytes < x.reader.Window()/4; i++ {
		x.reader.PrefetchChunks(segments[i].Meta)
		bytes += int64(segments[i].Meta.ChunkBytes)
	}
}

// readChunks checks that the object has the cold chunks of some segments.
func (x *spanComparison) readChunks(ctx context.Context, segments []*manifest.Entry) error {
	for i, s := range segments {
		x.readAheadOf(segments[i:])
		for at := range s.Meta.Columns {
			x.tablet.store.yield()
			err := cmp.Or(context.Cause(ctx), x.reader.WithChunk(s.ID, s.Meta, s.Meta.Columns[at].Chunk, func([]byte) error { return nil }))
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// sum returns a checksum for the ids, and for each column, of the rows of some segments that are live in the replica.
func (x *spanComparison) sum(ctx context.Context, segments []*manifest.Entry) (values []uint64, _ error) {
	table := x.defaults.table
	sums := make([]rowsum.Quick, len(table.Columns)+1)
	for i, s := range segments {
		x.readAheadOf(segments[i:])
		ids, err := s.ReadIDs(x.reader, nil, 0, s.Meta.Rows)
		if err != nil {
			return nil, err
		}
		live := x.live.positions(ids)
		sums[len(table.Columns)].Add(&columnar.Vector{Type: catalog.BigInt, Len: len(ids), Data: columnar.Bytes(ids)}, live, ids)
		for c := 0; c < len(table.Columns) && len(live) > 0; c++ {
			if s.Meta.ColumnIndex(table.ColumnID(c)) < 0 && !x.defaults.known(c) {
				return nil, fmt.Errorf("the default of column %q cannot be evaluated", table.Columns[c].Name)
			}
			x.tablet.store.yield()
			v, err := x.reader.DecodeColumn(s.ID, s.Meta, c)
			if err := cmp.Or(context.Cause(ctx), err); err != nil {
				return nil, err
			}
			sums[c].Add(v, live, ids)
		}
	}
	for i := range sums {
		values = append(values, sums[i].Value())
	}
	return values, nil
}
