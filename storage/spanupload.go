package storage

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"skein/catalog"
	"skein/internal/schema/roworigin"
	"skein/sqlstate"
	"skein/storage/internal/bucket"
	"skein/storage/internal/chunks"
	"skein/storage/internal/command"
	"skein/storage/internal/idlist"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// spanUpload is the work of one claim up to its offer. It copies the chunks of pinned segments, and decodes none.
type spanUpload struct {
	move
	tablet *Tablet
	cfg    *Cooling
	reader *chunks.Reader

	claim   command.Claim
	chunks  []objectChunk    // in the order of the object
	offsets []map[int]uint32 // by segment: see segment.Relocation
	items   map[uint64]int   // by the present id of a segment or a run
	parts   uint32           // staged so far
}

// objectChunk is a column of a segment.
type objectChunk struct{ segment, column int }

// errClaimLost says that another claim has taken the place of an upload's.
var errClaimLost = errors.New("the claim is void")

// staysLocal reports whether skeletons keep a column. Writes check keys, and backups read origins, without the bucket.
func staysLocal(table *catalog.Table, id int) bool {
	inKey := slices.ContainsFunc(table.PrimaryKey, func(at int) bool { return table.ColumnID(at) == id })
	isUnique := slices.ContainsFunc(table.Indexes, func(x catalog.Index) bool { return x.Unique && slices.Contains(x.Columns, id) })
	return inKey || isUnique || id == roworigin.TabletID || id == roworigin.RowID
}

// upload runs a move of a pinned view up to its offer.
func (c *cooler) upload(ctx context.Context, cfg *Cooling, v *view, table *catalog.Table, m move) error {
	t := c.tablet
	c.noteUpload(m, cfg.Now())
	u := &spanUpload{move: m, tablet: t, cfg: cfg, reader: t.store.reader(table, v).Once()}
	if err := u.plan(table, v.spans.claims+1); err != nil {
		return err
	}
	err := u.propose(ctx, u.claim)
	if err == nil && !m.returns {
		err = u.writeObject(ctx)
	}
	if err == nil {
		err = u.stageItems(ctx)
	}
	if err == nil {
		c.attempts++
		err = u.propose(ctx, command.Offer{ClaimID: u.claim.ClaimID, Parts: u.parts, Verifier: cfg.Verifier(c.attempts), Horizon: v.horizon})
	}
	if err == nil && !m.returns {
		c.offered, c.offeredAt = u.claim.ClaimID, t.store.opts.Now()
	}
	if errors.Is(err, errClaimLost) {
		return nil
	}
	return err
}

// noteUpload ends the wait for a stretch's compaction, and remembers a return for a while.
func (c *cooler) noteUpload(m move, now uint64) {
	c.waiting = waitingStretch{}
	maps.DeleteFunc(c.returned, func(_, at uint64) bool { return at+ticks(compactionPatience) <= now })
	if m.returns {
		c.returned[m.first] = now
	}
}

// plan numbers the items, and lays out the object column by column, so that a scan's ranges in adjacent segments are adjacent.
func (u *spanUpload) plan(table *catalog.Table, number uint64) error {
	var token [8]byte
	_, _ = rand.Read(token[:]) // It never fails.
	u.claim = command.Claim{ClaimID: command.ClaimID{Number: number, Token: binary.LittleEndian.Uint64(token[:])}, First: u.first, End: u.end}
	u.items, u.offsets = map[uint64]int{}, make([]map[int]uint32, len(u.segments))
	for _, run := range manifest.Runs(u.segments) {
		u.items[run.ID] = len(u.items) + 1
	}
	for i, s := range u.segments {
		u.items[s.ID], u.offsets[i] = len(u.items)+1, map[int]uint32{}
		for at, id := range columnIDs(s.Meta) {
			if !u.returns && !staysLocal(table, id) {
				u.chunks = append(u.chunks, objectChunk{i, at})
			}
		}
	}
	slices.SortStableFunc(u.chunks, func(a, b objectChunk) int { return u.column(a).ID - u.column(b).ID })
	end := int64(bucket.Start)
	for _, c := range u.chunks {
		u.offsets[c.segment][u.column(c).ID] = uint32(end)
		end += int64(u.column(c).Chunk.Size)
	}
	u.claim.Items = uint32(len(u.items) + 1)
	if end > math.MaxUint32 || u.claim.Items > command.MaxItems {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "%d segments of %d bytes are too many for one object", len(u.segments), end)
	}
	if !u.returns {
		u.claim.Object, u.claim.Size = objectName(u.cfg.Cluster, table.ID, u.tablet.id, number, u.claim.Token), bucket.StoredSize(end)
	}
	return nil
}

func (u *spanUpload) column(c objectChunk) *segment.ColumnMeta {
	return &u.segments[c.segment].Meta.Columns[c.column]
}

// propose logs a step of the claim. It fails with errClaimLost unless the claim is open afterwards, or has been offered.
func (u *spanUpload) propose(ctx context.Context, c command.Command) error {
	if err := u.cfg.Propose(ctx, c); err != nil {
		return err
	}
	if _, isOffer := c.(command.Offer); !isOffer && !u.tablet.views.current().spans.isOpen(u.claim.ClaimID) {
		return errClaimLost
	}
	return nil
}

func (u *spanUpload) writeObject(ctx context.Context) error {
	store := u.tablet.store
	w, err := store.bucket.Create(ctx, Object{Name: u.claim.Object, Size: u.claim.Size})
	if err != nil {
		return err
	}
	defer w.Abort()
	for _, c := range u.chunks {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		store.yield()
		s := u.segments[c.segment]
		if err := u.reader.WithChunk(s.ID, s.Meta, u.column(c).Chunk, w.Append); err != nil {
			return u.reader.Failed(s.ID, columnName(u.reader.Table(), u.column(c).ID), err)
		}
	}
	return w.Commit()
}

func (u *spanUpload) stageItems(ctx context.Context) error {
	open := u.tablet.views.current().spans.open
	if open == nil || open.ClaimID != u.claim.ClaimID {
		return errClaimLost
	}
	entries, err := u.stageIDMaps(ctx)
	if err != nil {
		return err
	}
	layout := manifest.EncodeLayout(entries, func(id uint64) uint64 { return open.firstItem + uint64(u.items[id]) })
	if err := u.stage(ctx, 0, slices.Collect(slices.Chunk(layout, segment.MaxPartBytes))); err != nil {
		return err
	}
	for i, s := range u.segments {
		for _, ahead := range u.segments[i:min(i+2, len(u.segments))] {
			u.reader.PrefetchChunks(ahead.Meta)
		}
		ids, err := u.encodeIDs(s)
		if err != nil {
			return err
		}
		moved, err := u.reader.Relocate(s.ID, s.Meta, segment.Relocation{Object: open.object(), Offsets: u.offsets[i], RowIDs: ids})
		if err == nil {
			err = u.stage(ctx, u.items[s.ID], moved.Parts())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// shrinksIDs reports whether the items keep their row ids in the smallest and slowest form. Ids are most of the skeletons of a table
// without a key or an index, and only deletes search for them.
func (u *spanUpload) shrinksIDs() bool {
	table := u.reader.Table()
	return !u.returns && table.Keyless() && len(table.Indexes) == 0
}

// encodeIDs returns the stored ids of a segment's item, or nil if they stay as they are.
func (u *spanUpload) encodeIDs(s *manifest.Entry) ([]byte, error) {
	if s.Member == nil || !u.returns && !u.shrinksIDs() {
		return nil, nil
	}
	ids, err := s.ReadIDs(u.reader, nil, 0, s.Meta.Rows)
	if err != nil {
		return nil, err
	}
	if u.returns {
		return idlist.Encode(ids, nil), nil
	}
	return idlist.EncodeCompact(ids), nil
}

// stageIDMaps returns the segments as they fit the staged maps.
func (u *spanUpload) stageIDMaps(ctx context.Context) (entries []*manifest.Entry, err error) {
	for from, to := range manifest.Groups(u.segments) {
		group, run := u.segments[from:to], u.segments[from].Run()
		var parts [][]byte
		switch {
		case run == nil:
		case u.shrinksIDs():
			group = manifest.WithoutMap(group)
		case run.MapParts() == 0:
			group, parts, err = manifest.WithNewMap(u.reader, group)
		default:
			parts, err = u.reader.CopyIDMap(run.ID, run.MapParts())
		}
		if err == nil && run != nil {
			err = u.stage(ctx, u.items[run.ID], parts)
		}
		if err != nil {
			return nil, err
		}
		entries = append(entries, group...)
	}
	return entries, nil
}

func (u *spanUpload) stage(ctx context.Context, item int, parts [][]byte) error {
	for i, part := range parts {
		if u.returns {
			if err := u.cfg.Room(0); err != nil {
				return err
			}
		}
		err := u.propose(ctx, command.StageItem{ClaimID: u.claim.ClaimID, Item: uint32(item), Part: uint32(i), Data: part, Returns: u.returns})
		if err != nil {
			return fmt.Errorf("staging the rows from id %d: %w", u.first, err)
		}
		u.parts++
	}
	return nil
}
