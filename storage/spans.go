package storage

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"sort"

	"skein/catalog"
	"skein/internal/base/wire"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
)

// spanState is the replicated record of which rows are in the bucket. It is immutable.
//
// # Cold rows
//
// Each replica stores all rows of its tablet, in a layout of its own. Cold rows are to be stored once, in a bucket. The
// replicas must then agree on one layout for them, while log entries go on deleting them. The terms are:
//
//   - A span is a range of row ids. A cold span has the values of its rows in one object of the bucket.
//   - A skeleton is what a replica keeps of a cold segment: its metadata, row ids and key columns. See [segment.Relocate].
//   - A cut is a row id across which compaction does not merge, so that the replicas' segments end where a span will.
//   - A claim is one attempt to move a span to the bucket, or back. A tablet has at most one open claim.
//   - The items of a claim are a [manifest.EncodeLayout] and its segments and id maps, under segment ids of the log.
//
// A move has these steps:
//
//  1. Claim. The leader chooses a span (Tablet.Cool), and logs a claim with the name of a new object.
//  2. Upload. It copies the chunks of its own segments into the object, and stages their skeletons in the log.
//  3. Verify. A follower reads the object, compares it with its own rows, and logs the install (Tablet.VerifySpan).
//  4. Switch. Each replica replaces its own segments by the skeletons, as a part of compaction (spanSwitch).
//
// Rows return in the same way. The leader then stages whole segments, and installs them itself. That also serves to
// compact a cold span: it returns, is compacted like any other rows, and cools again.
//
// # Invariants
//
//  1. An object is written once. Its name has the number of its claim, and only that claim can make it part of the tablet.
//     An object whose claim has ended, and that no cold span has, is thus garbage for good.
//  2. Applying a log entry never reads the bucket. Deletes and key checks need only skeletons, and rows that have been in
//     a span get no patches.
//  3. A move is no change of data. An item has only ids and values. Each replica keeps its own timestamps, tombstones and history.
//  4. A replica drops a live row only if the items have its id, and the object could be read.
//  5. Nothing here deletes an object.
//  6. An error of the bucket never marks a replica as damaged.
type spanState struct {
	cuts    []uint64   // ascending
	cold    []coldSpan // ascending and disjoint
	moved   uint64     // rows below this id may have been in a cold span
	claims  uint64     // the number of the last claim
	open    *claim     // that claim, unless it has ended
	refusal string     // why its verifier has abandoned it, or ""
}

// coldSpan is the rows with ids in [first, end), and their object.
type coldSpan struct {
	first, end uint64
	claim      uint64
	object     Object
}

// claim is a logged claim with what has been staged for it. It is immutable.
type claim struct {
	command.Claim
	firstItem uint64   // the segment id of item 0, which is the layout
	parts     []uint32 // by item, how many are stored
	offer     *command.Offer
}

// maxCuts bounds spanState.cuts.
const maxCuts = 4096

func (c *claim) returns() bool { return c.Object == "" }

func (c *claim) object() Object { return Object{Name: c.Object, Size: c.Size} }

// items returns the stored items, for their deletion.
func (c *claim) items() []obsoleteSegment {
	items := make([]obsoleteSegment, len(c.parts))
	for i, parts := range c.parts {
		items[i] = obsoleteSegment{id: c.firstItem + uint64(i), parts: int(parts)}
	}
	return items
}

// overlapping returns the indexes [from, to) of the cold spans that have an id in [first, end).
func (s *spanState) overlapping(first, end uint64) (from, to int) {
	from = sort.Search(len(s.cold), func(i int) bool { return s.cold[i].end > first })
	return from, max(from, sort.Search(len(s.cold), func(i int) bool { return s.cold[i].first >= end }))
}

// isCold reports whether an id lies in a cold span.
func (s *spanState) isCold(id uint64) bool {
	from, to := s.overlapping(id, id+1)
	return from < to
}

// encode returns the 'j' record. Each cold span has one of its own.
func (s *spanState) encode() []byte {
	b := appendNumbers([]byte{manifest.VersionSpans}, s.moved, s.claims, uint64(len(s.cuts)))
	if b = wire.AppendString(appendNumbers(b, s.cuts...), s.refusal); s.open != nil {
		b = s.open.append(b)
	}
	return manifest.AppendChecksum(b)
}

// load reads the 'j' record into a state that is not shared yet.
func (s *spanState) load(_, value []byte) error {
	r, _, err := manifest.OpenRecord(value, "spans")
	if err != nil {
		return err
	}
	s.moved, s.claims = r.Uvarint(), r.Uvarint()
	for range r.Count(maxCuts) {
		s.cuts = append(s.cuts, r.Uvarint())
	}
	s.refusal = r.Text()
	if r.Err() == nil && r.Len() > 0 {
		s.open = readClaim(r)
	}
	return r.Done()
}

func (c coldSpan) encode() []byte {
	b := appendNumbers([]byte{manifest.VersionSpans}, c.first, c.end, c.claim, uint64(c.object.Size))
	return manifest.AppendChecksum(wire.AppendString(b, c.object.Name))
}

// loadCold reads the next 'l' record into a state that is not shared yet.
func (s *spanState) loadCold(_, value []byte) error {
	r, _, err := manifest.OpenRecord(value, "cold span")
	if err != nil {
		return err
	}
	c := coldSpan{first: r.Uvarint(), end: r.Uvarint(), claim: r.Uvarint(), object: Object{Size: int64(r.Uvarint()), Name: r.Text()}}
	if err := r.Done(); err != nil {
		return err
	}
	if c.first >= c.end || len(s.cold) > 0 && s.cold[len(s.cold)-1].end > c.first {
		return fmt.Errorf("the cold span of the rows %d to %d is out of order", c.first, c.end)
	}
	s.cold = append(s.cold, c)
	return nil
}

func (c *claim) append(b []byte) []byte {
	b = wire.AppendString(appendNumbers(b, c.Number, c.Token, c.First, c.End, uint64(c.Size), uint64(c.Items)), c.Object)
	b = binary.AppendUvarint(b, c.firstItem)
	for _, parts := range c.parts {
		b = binary.AppendUvarint(b, uint64(parts))
	}
	if c.offer == nil {
		return append(b, 0)
	}
	return appendNumbers(append(b, 1), uint64(c.offer.Parts), uint64(c.offer.Verifier), c.offer.Horizon)
}

func readClaim(r *wire.Reader) *claim {
	c := &claim{Claim: command.Claim{
		ClaimID: command.ClaimID{Number: r.Uvarint(), Token: r.Uvarint()},
		First:   r.Uvarint(), End: r.Uvarint(), Size: int64(r.Uvarint()), Items: uint32(r.Count(command.MaxItems)), Object: r.Text(),
	}}
	c.firstItem, c.parts = r.Uvarint(), make([]uint32, c.Items)
	for i := range c.parts {
		c.parts[i] = uint32(r.Count(command.MaxParts))
	}
	if r.Byte() == 1 {
		c.offer = &command.Offer{ClaimID: c.ClaimID, Parts: uint32(r.Count(math.MaxInt32)), Verifier: catalog.NodeID(r.Uvarint()), Horizon: r.Uvarint()}
	}
	return c
}

// encode returns the 'q' record of an installed claim.
func (c *claim) encode() []byte {
	return manifest.AppendChecksum(c.append([]byte{manifest.VersionSpans}))
}

// loadInstalled reads the next 'q' record.
func (ls *localState) loadInstalled(_, value []byte) error {
	r, _, err := manifest.OpenRecord(value, "installed span")
	if err != nil {
		return err
	}
	c := readClaim(r)
	if c.offer == nil {
		r.Fail()
	}
	ls.installed = append(ls.installed, c)
	return r.Done()
}

// claimsWithItems returns the claims whose items are stored and not in the manifest.
func (st *tabletState) claimsWithItems() []*claim {
	if open := st.replicated.spans.open; open != nil {
		return append(slices.Clip(st.local.installed), open)
	}
	return st.local.installed
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}
