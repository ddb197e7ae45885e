package storage

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"skein/catalog"
	"skein/internal/base/wire"
	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
	"skein/storage/internal/patch"
	"skein/storage/internal/segment"
)

// Versions of the records of unfinished transactions. Version 1 has no deletes.
const (
	firstStagedVersion = 1
	stagedVersion      = 2
	// patchVersion is used for a segment that was staged as a patch.
	patchVersion = 3
	// setVersion is used for a delete list that was staged as a set.
	setVersion = 3
)

// stagedSegment is a segment of an unfinished transaction.
type stagedSegment struct {
	id       uint64
	seq      uint32
	parts    uint32
	received []byte // bitmap of the received parts
	bytes    uint64 // size of the received parts
	index    uint64 // last log index of the Apply that received the first part
	mode     command.ConflictMode
	meta     *segment.Meta // nil until part 0 is received
	saved    bool          // has a 'y' record

	// patch is set if the segment was staged as a patch. After the last part arrives, the fields above describe the
	// resulting segment, unless the patch is stale.
	patch *patch.Patch
	stale bool
}

func (s *stagedSegment) has(part uint32) bool { return s.received[part>>3]&(1<<(part&7)) != 0 }

// mayRepeat reports whether a part that arrives after the Prepare counts as a duplicate. The segment of a patch has a
// different number of parts on each replica, so the answer must not depend on that number.
func (s *stagedSegment) mayRepeat(part uint32) bool {
	return s.patch != nil || part < s.parts && s.has(part)
}

func (s *stagedSegment) complete() bool {
	for p := range s.parts {
		if !s.has(p) {
			return false
		}
	}
	return true
}

func (s *stagedSegment) encode() []byte {
	b := append([]byte{stagedVersion}, wire.BigEndian64(s.id)...)
	b = binary.BigEndian.AppendUint32(b, s.parts)
	b = append(append(b, wire.BigEndian64(s.bytes)...), wire.BigEndian64(s.index)...)
	if b = append(append(b, byte(s.mode)), s.received...); s.patch == nil {
		return b
	}
	b = append(b, 0)
	b[0] = patchVersion
	if s.stale {
		b[len(b)-1] = 1
	}
	return wire.AppendBytes(b, s.patch.Encoded)
}

func decodeStaged(seq uint32, value []byte) (*stagedSegment, error) {
	r := wire.NewReader(value)
	version := r.Byte()
	if version < firstStagedVersion || version > patchVersion {
		return nil, fmt.Errorf("staged segment version %d, this release reads up to %d", version, patchVersion)
	}
	s := &stagedSegment{seq: seq, id: r.BigEndian64(), saved: true}
	if b := r.Take(4); b != nil {
		s.parts = binary.BigEndian.Uint32(b)
	}
	s.bytes, s.index = r.BigEndian64(), r.BigEndian64()
	if version > firstStagedVersion {
		s.mode = command.ConflictMode(r.Byte())
	}
	s.received = append(s.received, r.Take(uint64(s.parts+7)/8)...)
	if version == patchVersion {
		var err error
		s.stale = r.Byte() == 1
		s.patch, err = patch.Decode(r.Bytes())
		if err != nil {
			return nil, err
		}
	}
	return s, r.Done()
}

// stagedDelete is a list of rows that an unfinished transaction deletes.
type stagedDelete struct {
	snapshot uint64
	index    uint64 // see stagedSegment.index
	rows     rowid.Set
	asSet    bool // staged as a set, so the record may use setVersion
	saved    bool // has a 'z' record
}

// truncateSeq is the sequence number of the delete list that records a Truncate.
const truncateSeq = math.MaxUint32

func (d *stagedDelete) encode() []byte {
	b := append([]byte{stagedVersion}, wire.BigEndian64(d.snapshot)...)
	if b = append(b, wire.BigEndian64(d.index)...); !d.asSet {
		return command.AppendRowIDs(b, d.rows.ToArray())
	}
	b[0] = setVersion
	return wire.AppendBytes(b, rowid.Encode(&d.rows))
}

func decodeStagedDelete(value []byte) (*stagedDelete, error) {
	r := wire.NewReader(value)
	version := r.Byte()
	if version != stagedVersion && version != setVersion {
		return nil, fmt.Errorf("staged deletes version %d, this release reads up to %d", version, setVersion)
	}
	d := &stagedDelete{snapshot: r.BigEndian64(), index: r.BigEndian64(), asSet: version == setVersion, saved: true}
	if !d.asSet {
		d.rows = rowid.NewSet(command.ReadRowIDs(r))
		return d, r.Done()
	}
	var why *sqlstate.Error
	d.rows, why = rowid.Decode(r.Bytes())
	if why != nil {
		return nil, why
	}
	return d, r.Done()
}

// effect is what a checked transaction does besides adding its segments.
type effect struct {
	rows   rowid.Set // the committed rows to delete, all of which exist
	locked rowid.Set // the rows that no other transaction may delete
	// dead holds, by segment, the staged rows that never become visible. The sets are immutable and not empty.
	dead     map[uint32]manifest.Rows
	replaced rowid.Set // the subset of rows that OnConflictReplace deletes
	inserted uint64
	replaces uint64 // incoming rows whose key existed
	ignored  uint64
	deleted  uint64 // rows that the transaction deletes explicitly
}

// A prepared transaction's effect is stored in numbered 'w' records. Chunks of replaced rows count from 0, and a
// segment's dead rows have the number effectDead|seq.
const (
	effectDead  = 1 << 31
	effectChunk = 1 << 18 // row ids per record
)

// transaction is an unfinished transaction.
type transaction struct {
	id               string
	prepared         bool
	primary          catalog.TabletID
	floor            uint64
	preparedSegments uint32 // the number of segments at the Prepare
	segments         map[uint32]*stagedSegment
	deletes          map[uint32]*stagedDelete
	effect           *effect   // set by the check, kept while prepared
	writes           *writeSet // see writeSet
}

func newTransaction(id string) *transaction {
	return &transaction{id: id, segments: make(map[uint32]*stagedSegment), deletes: make(map[uint32]*stagedDelete)}
}

func (t *transaction) outcome() command.Outcome {
	if t.prepared {
		return command.Prepared
	}
	return command.Staged
}

// truncates reports whether the transaction deletes all rows first.
func (t *transaction) truncates() bool { return t.deletes[truncateSeq] != nil }

// lists is how many lists of rows to delete are staged.
func (t *transaction) lists() uint32 {
	n := uint32(len(t.deletes))
	if t.truncates() {
		n--
	}
	if t.deletes[beginSeq] != nil {
		n--
	}
	return n
}

// snapshot returns the latest timestamp at which the rows to delete were read.
func (t *transaction) snapshot() uint64 {
	var ts uint64
	for _, d := range t.deletes {
		ts = max(ts, d.snapshot)
	}
	return ts
}

// deleteSet returns the union of the delete lists.
func (t *transaction) deleteSet() (rows rowid.Set) {
	for _, seq := range slices.Sorted(maps.Keys(t.deletes)) {
		rows.Or(&t.deletes[seq].rows)
	}
	return rows
}

// encode returns the 'x' record of a prepared transaction.
func (t *transaction) encode() []byte {
	b := append([]byte{stagedVersion}, wire.BigEndian64(uint64(t.primary))...)
	b = append(b, wire.BigEndian64(t.floor)...)
	b = binary.BigEndian.AppendUint32(b, t.preparedSegments)
	e := t.effect
	for _, n := range []uint64{e.inserted, e.replaces, e.ignored, e.deleted} {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func (t *transaction) decode(value []byte) error {
	r := wire.NewReader(value)
	version := r.Byte()
	if version < firstStagedVersion || version > stagedVersion {
		return fmt.Errorf("transaction version %d, this release reads up to %d", version, stagedVersion)
	}
	t.prepared = true
	t.primary, t.floor = catalog.TabletID(r.BigEndian64()), r.BigEndian64()
	if b := r.Take(4); b != nil {
		t.preparedSegments = binary.BigEndian.Uint32(b)
	}
	e := t.ensureEffect()
	if version > firstStagedVersion {
		e.inserted, e.replaces, e.ignored, e.deleted = r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint()
	}
	return r.Done()
}

// ensureEffect returns the effect, and creates it if necessary.
func (t *transaction) ensureEffect() *effect {
	if t.effect == nil {
		t.effect = &effect{dead: make(map[uint32]manifest.Rows)}
	}
	return t.effect
}

// effectRecords calls visit for each 'w' record of a checked transaction. value is valid only during that call.
func (t *transaction) effectRecords(visit func(number uint32, value func() []byte) error) error {
	n := uint32(0)
	for chunk := range rowid.Chunks(&t.effect.replaced, effectChunk) {
		if err := visit(n, func() []byte { return command.AppendRowIDs([]byte{stagedVersion}, chunk) }); err != nil {
			return err
		}
		n++
	}
	var scratch []uint64
	for seq := range t.preparedSegments {
		dead := t.effect.dead[seq]
		if len(dead) == 0 {
			continue
		}
		err := visit(effectDead|seq, func() []byte {
			list := slices.Grow(scratch[:0], dead.Count())
			for row := range dead.All() {
				list = append(list, uint64(row))
			}
			scratch = list
			return command.AppendRowIDs([]byte{stagedVersion}, list)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// loadEffect reverses effectRecords for one record.
func (t *transaction) loadEffect(number uint32, value []byte) error {
	r := wire.NewReader(value)
	if v := r.Byte(); v != stagedVersion {
		return fmt.Errorf("decided rows version %d, this release reads %d", v, stagedVersion)
	}
	rows := command.ReadRowIDs(r)
	e := t.ensureEffect()
	if number&effectDead == 0 {
		e.replaced.AddMany(rows)
		return r.Done()
	}
	var dead manifest.Rows
	for _, row := range rows {
		if row >= segment.MaxRows {
			return fmt.Errorf("row %d of a segment", row)
		}
		dead.Add(int(row))
	}
	e.dead[number&^effectDead] = dead
	return r.Done()
}
