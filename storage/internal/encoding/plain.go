package encoding

import (
	"slices"

	"skein/columnar"
	"skein/internal/base/bitmap"
)

// Effort says how hard an Encoder tries to make chunks small. It does not change what a reader must know.
type Effort uint8

const (
	// Thorough tries every encoding of the format. It suits rows that are stored.
	Thorough Effort = iota
	// Plain only bit-packs integers, and gives a dictionary to strings of very few values. It suits rows that stay in
	// memory for a short time. Numerics get the usual encodings.
	Plain
)

// A dictionary costs a hash for each row. With few entries it repays that in the zone maps and the sketch.
const (
	plainSampleRows = 512
	// plainRepeats is how often the strings of a sample must occur on average.
	plainRepeats = 4
)

// planPlainText is planText with the effort Plain. The vector may have a dictionary of distinct entries, which it keeps.
func (p *chunkPlan) planPlainText(v *columnar.Vector) error {
	sample := v.Slice(0, min(v.Len, plainSampleRows))
	if v.Dict == nil && p.e.Entries(sample)*plainRepeats <= sample.Len {
		p.stored = p.e.dictionary.build(v)
	}
	if p.stored.Dict != nil {
		entries := *p.stored.Dict
		entries.Valid = nil // The entry of NULL rows may also be that of empty strings.
		return p.planDictionary(&entries, p.stored.Codes)
	}
	p.blockRows = wideBlockRows(v)
	var lengths []int32
	p.body = func(dst []byte, from, to int) (encoding, byte, []byte, error) {
		starts, ends := v.Offsets[from:to], v.Offsets[from+1:to+1]
		lengths = slices.Grow(lengths[:0], len(starts))[:len(starts)] // A nested block may have any number of rows.
		for i, start := range starts {
			lengths[i] = ends[i] - start
		}
		text := v.Data[v.Offsets[from]:v.Offsets[to]]
		dst = AppendPacked(append(dst, byte(byPacking)), lengths)
		return encText, 0, append(withRoom(dst, len(text)), text...), nil
	}
	return nil
}

// Deduplicator gives vectors the dictionary that a chunk needs: distinct entries, in the order of their first rows. The zero
// value is ready, and reuses its memory.
type Deduplicator struct {
	distinct dictionaryBuilder // numbers the entries
	byNumber []int32           // 1 + the new code, once a row has used it
	byEntry  []int32           // likewise
	used     []int32           // by new code: an entry
	codes    []int32
}

// Deduplicate takes a vector whose dictionary may have equal entries, and unused ones. The codes of the result are valid
// until the next call.
func (d *Deduplicator) Deduplicate(v *columnar.Vector) *columnar.Vector {
	d.distinct.number(v.Dict)
	d.byNumber, d.byEntry = zeroed(d.byNumber, len(d.distinct.firsts)), zeroed(d.byEntry, v.Dict.Len)
	d.used, d.codes = d.used[:0], slices.Grow(d.codes[:0], v.Len)[:v.Len]
	for row := d.translate(v, 0); row < v.Len; row = d.translate(v, row) {
		entry := v.Codes[row]
		code := &d.byNumber[d.distinct.codes[entry]]
		if *code == 0 {
			d.used = append(d.used, entry)
			*code = int32(len(d.used))
		}
		d.byEntry[entry] = *code
	}
	return &columnar.Vector{Type: v.Type, Len: v.Len, Valid: v.Valid, Codes: d.codes, Dict: columnar.Gather(v.Dict, d.used, nil)}
}

// translate sets the codes from a row on. It returns the first row whose entry has none yet, or else the number of rows.
func (d *Deduplicator) translate(v *columnar.Vector, row int) int {
	byEntry, entries := d.byEntry, v.Codes[row:v.Len]
	codes := d.codes[row:][:len(entries)]
	for i, entry := range entries {
		if uint(entry) < uint(len(byEntry)) && byEntry[entry] > 0 {
			codes[i] = byEntry[entry] - 1
			continue
		}
		if v.Valid == nil || bitmap.At(v.Valid, int32(row+i)) != 0 {
			return row + i
		}
		codes[i] = 0 // A NULL may have any entry.
	}
	return v.Len
}

func zeroed(s []int32, n int) []int32 {
	s = slices.Grow(s[:0], n)[:n]
	clear(s)
	return s
}
