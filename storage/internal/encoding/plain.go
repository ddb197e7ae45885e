package encoding

import "skein/columnar"

// Effort says how hard an Encoder tries to make chunks small. It does not change what a reader must know.
type Effort uint8

const (
	// Thorough tries every encoding of the format. It suits rows that are stored.
	Thorough Effort = iota
	// Plain only bit-packs integers, and gives a dictionary to strings of very few values. It suits rows that stay in
	// memory for a short time. Lists, structs and numerics get the usual encodings.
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
	var lengths [1 << maxBlockShift]int32
	p.body = func(dst []byte, from, to int) (encoding, byte, []byte, error) {
		starts, ends := v.Offsets[from:to], v.Offsets[from+1:to+1]
		for i, start := range starts {
			lengths[i] = ends[i] - start
		}
		text := v.Data[v.Offsets[from]:v.Offsets[to]]
		dst = AppendPacked(append(dst, byte(byPacking)), lengths[:len(starts)])
		return encText, 0, append(withRoom(dst, len(text)), text...), nil
	}
	return nil
}
