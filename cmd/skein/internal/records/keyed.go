package records

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/exec"
)

// KeyHash stands for a primary key. It stays the same when a column of the key gets a wider type.
type KeyHash [16]byte

func compareKeys(x, y KeyHash) int { return bytes.Compare(x[:], y[:]) }

// unplanned has the rows of a batch whose steps depend on what the caller knows about their keys.
type unplanned struct {
	shapes  *shapes
	moves   map[int32]string
	records []Record
	blocks  []convertedBlock
	rejects []Reject

	versions      [][]byte // nil without Options.VersionBy
	inSourceOrder bool     // see versionReader
	// isPosition says that two changes with one version are the same change, which the connector has sent twice.
	isPosition bool
}

func newUnplanned(b *rowBuilder, records []Record, blocks []convertedBlock, rejects []Reject) *unplanned {
	u := &unplanned{shapes: b.shapes, moves: b.moves, records: records, blocks: blocks, rejects: slices.Clip(rejects)}
	if v := b.versions; v != nil {
		u.versions, u.inSourceOrder = v.all, v.inSourceOrder
		u.isPosition = v.by == byPosition || slices.Contains(flattenedPositions, v.by)
	}
	var text []byte
	for n := range blocks {
		block := &blocks[n]
		block.hashes = make([]KeyHash, len(block.rows))
		for i := range block.hashes {
			text = b.appendKeyText(text[:0], block.vectors, i)
			sum := sha256.Sum256(text)
			block.hashes[i] = KeyHash(sum[:len(KeyHash{})])
		}
	}
	return u
}

// appendKeyText appends a text that is equal exactly for equal keys. It is stored as a hash, so it must not change.
func (t *target) appendKeyText(dst []byte, vectors []*columnar.Vector, row int) []byte {
	for _, at := range t.key {
		c, start := &t.columns[at], len(dst)
		if !vectors[at].IsNull(row) { // A truncation has no key.
			dst, _ = exec.FormatValue(dst, vectors[at], row)
		}
		dst = c.respellKey(dst, start)
		dst = binary.BigEndian.AppendUint32(dst, uint32(len(dst)-start))
	}
	return dst
}

// respellKey gives the value at the end of dst the text that it also has in the wider and narrower types.
func (c *column) respellKey(dst []byte, start int) []byte {
	switch text := dst[start:]; {
	case c.isPadded:
		return dst[:start+len(bytes.TrimRight(text, " "))]
	case isDecimal(c.Type) && bytes.IndexByte(text, '.') >= 0:
		return dst[:start+len(bytes.TrimSuffix(bytes.TrimRight(text, "0"), []byte(".")))]
	case arrow.IsFloating(c.Type.ID()) && string(text) == "-0":
		return append(dst[:start], '0')
	case arrow.IsFloating(c.Type.ID()) && bytes.IndexByte(text, 'e') >= 0:
		x, _ := strconv.ParseFloat(string(text), 64)
		return strconv.AppendFloat(dst[:start], x, 'f', -1, 64)
	case c.Type.ID() == arrow.TIMESTAMP:
		text, isBC := bytes.CutSuffix(text, []byte(" BC"))
		dst = dst[:start+len(bytes.TrimSuffix(bytes.TrimSuffix(text, []byte("+00")), []byte(" 00:00:00")))]
		if isBC {
			return append(dst, " BC"...)
		}
	}
	return dst
}

// VersionedKeys returns the keys whose stored versions Plan needs.
func (b *Batch) VersionedKeys() (keys []KeyHash) {
	if b.unplanned == nil || b.unplanned.versions == nil {
		return nil
	}
	for _, block := range b.unplanned.blocks {
		keys = append(keys, block.hashes...)
	}
	slices.SortFunc(keys, compareKeys)
	return slices.Compact(keys)
}

// Keep leaves some rows out of the next Plan. It needs Options.HashesKeys.
func (b *Batch) Keep(wanted func(record int, key KeyHash) bool) {
	for _, block := range b.unplanned.blocks {
		for i := range block.rows {
			block.rows[i].skipped = !wanted(int(block.rows[i].record), block.hashes[i])
		}
	}
}

// Plan sets the steps, for a table whose keys have the stored versions. It may be called again, and does nothing unless
// Options.HashesKeys.
func (b *Batch) Plan(stored map[KeyHash]KeyVersion) (err error) {
	u := b.unplanned
	if u == nil {
		return nil
	}
	j := &judge{unplanned: u, stored: stored, changed: map[KeyHash]int{}, rejected: map[int32]bool{}}
	p := newPlan(u.shapes, u.moves, u.records)
	for _, block := range u.blocks {
		block.rows = slices.Clone(block.rows)
		for i := 0; i < len(block.rows) && u.versions != nil; i++ {
			if !block.rows[i].skipped {
				j.decide(&block.rows[i], block.hashes[i])
			}
		}
		p.add(block)
	}
	b.Rejects = u.rejects
	j.report(b)
	b.Steps, err = p.steps()
	b.Skipped = b.others()
	return err
}
