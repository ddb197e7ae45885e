package syntax

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/semantics"
)

// Notes say how the meaning of a bound text depends on its session. A definition needs them to keep that meaning.
type Notes struct {
	// Needed has those behaviors of the text that its meaning depends on, and the version that it must record.
	Needed semantics.Set
	// Times has the strings whose values may depend on the time zone or the clock, by their offsets.
	Times map[int]TimeConstant
	// LacksTimes says that the text has more such strings than maxTimes.
	LacksTimes bool
	// Names has the names that keywords such as user stand for, by the offsets of those keywords.
	Names map[int]string
}

// maxTimes bounds Notes.Times. No definition and no PREPARE is long enough to have more.
const maxTimes = 1 << 19

// TimeConstant is a string that is read as a date or a time, or as an array of them. The zero value marks a string that
// must stay as it is written.
type TimeConstant struct {
	Text string
	Type arrow.DataType
	// Relative says that Text is a word such as now or today.
	Relative bool
}

// NoteTime records the string at a location. A word that is read as several types counts as a TIMESTAMPTZ, because all
// those types can parse the text of a TIMESTAMPTZ.
func (r *Reporter) NoteTime(location int32, c TimeConstant) {
	if location < 0 {
		return
	}
	offset := r.stmt.Offset(location)
	switch known, ok := r.Notes.Times[offset]; {
	case ok && known.Type == nil:
		return
	case ok && c.Relative && !arrow.TypeEqual(known.Type, c.Type):
		c.Type = catalog.TimestampTZ
	case !ok && len(r.Notes.Times) == maxTimes:
		r.Notes.LacksTimes = true
		return
	case r.Notes.Times == nil:
		r.Notes.Times = map[int]TimeConstant{}
	}
	r.Notes.Times[offset] = c
}
