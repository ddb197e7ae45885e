package rowbuffer

import (
	"bytes"
	"slices"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/vec"
)

// A code is cheaper than its string to copy, to summarize and to store. The batches of a segment may have different
// dictionaries, or none. A column lists their entries one after another without hashing them, and leaves it to the encoder
// to find the equal ones.

const (
	// listedDictionaries is how many of the largest dictionaries fit the list of a column.
	listedDictionaries = 4
	// knownDictionaries is with how many earlier dictionaries that of a batch is compared.
	knownDictionaries = 4
)

// entryRange is the place of one dictionary among the entries of a column.
type entryRange struct{ first, count int }

// appendCoded is append for a column that keeps codes, or can begin to. Otherwise it adds nothing and reports false.
func (c *column) appendCoded(v *columnar.Vector) (size int, ok bool) {
	switch hasDictionary := v.Dict != nil && !v.Const && v.Dict.Len > 0; {
	case !c.coded && (c.rows > 0 || !hasDictionary):
		return 0, false
	case v.NullCount() == v.Len && c.coded: // as the rows of an outer join without a partner are
		c.appendNulls(v.Len)
		return offsetBytes * v.Len, true
	case hasDictionary:
		return c.appendCodes(v)
	case v.Const || v.Dict != nil:
		return 0, false
	}
	return c.appendAsEntries(v)
}

func (c *column) entries() int { return len(c.offsets) - 1 }

// hasRoom reports whether the list of entries can take the strings of a flat vector from a row on.
func (c *column) hasRoom(v *columnar.Vector, from int) bool {
	entries, bytes := c.entries()+v.Len-from, len(c.data)+int(v.Offsets[v.Len]-v.Offsets[from])
	return entries <= listedDictionaries*threshold.PlainEntries.Int() && bytes <= listedDictionaries*threshold.PlainEntryBytes.Int()
}

func (c *column) appendNulls(rows int) {
	var room []int32
	c.codes, room = extend(c.codes, rows, c.growth)
	clear(room)
	c.appendValidity(&columnar.Vector{Len: rows, Valid: make([]byte, columnar.BitmapBytes(rows))})
}

// appendAsEntries gives each row of a flat vector an entry.
func (c *column) appendAsEntries(v *columnar.Vector) (size int, ok bool) {
	if !c.hasRoom(v, 0) {
		return 0, false
	}
	c.codes = c.appendShifted(c.codes, vec.Rows(nil, v.Len), int32(c.entries()))
	c.appendStrings(v, 0)
	c.appendValidity(v)
	return offsetBytes*v.Len + int(v.Offsets[v.Len]-v.Offsets[0]), true
}

// appendCodes copies the codes of a vector, and the entries that are new.
func (c *column) appendCodes(v *columnar.Vector) (size int, ok bool) {
	dict := v.Dict
	if dict.Len > threshold.PlainEntries.Int() || int(dict.Offsets[dict.Len]-dict.Offsets[0]) > threshold.PlainEntryBytes.Int() {
		return 0, false
	}
	listed := c.takeKnown(dict)
	if listed.count < dict.Len {
		if !c.hasRoom(dict, listed.count) {
			return 0, false
		}
		c.appendStrings(dict, listed.count)
		listed.count = dict.Len
	}
	if len(c.known) == knownDictionaries {
		c.known = slices.Delete(c.known, 0, 1)
	}
	c.coded, c.known = true, append(c.known, listed)
	c.codes = c.appendShifted(c.codes, v.Codes[:v.Len], int32(listed.first))
	c.appendValidity(v)
	// Many columns are mostly empty. Their longest entry would end the segment early, unless it is very short.
	longest := int(simd.LongestStep(dict.Offsets[:dict.Len+1]))
	if oneLength := longest*dict.Len == int(dict.Offsets[dict.Len]-dict.Offsets[0]); oneLength || longest <= 2*offsetBytes {
		return (offsetBytes + longest) * v.Len, true
	}
	return offsetBytes*v.Len + vec.SelectedBytes(v, nil, v.Len), true
}

// takeKnown removes from known the entries that are a dictionary, and returns them. At the end of the list they may be only
// its start, because the batches of an exchange share a dictionary that grows. A new dictionary gets an empty range there.
func (c *column) takeKnown(dict *columnar.Vector) entryRange {
	for i, listed := range slices.Backward(c.known) {
		canGrow := listed.first+listed.count == c.entries()
		if (dict.Len <= listed.count || canGrow) && c.agrees(listed, dict) {
			c.known = slices.Delete(c.known, i, i+1)
			return listed
		}
	}
	return entryRange{first: c.entries()}
}

// agrees reports whether a dictionary equals some entries as far as both go. The contents decide, because operators reuse
// their memory.
func (c *column) agrees(listed entryRange, dict *columnar.Vector) bool {
	n := min(dict.Len, listed.count)
	own, other := c.offsets[listed.first:][:n+1], dict.Offsets[:n+1]
	if !bytes.Equal(c.data[own[0]:own[n]], dict.Data[other[0]:other[n]]) {
		return false
	}
	shift, differences := own[0]-other[0], int32(0)
	for i, offset := range other[:len(own)] {
		differences |= own[i] - offset - shift
	}
	return differences == 0
}

// dropDictionaries replaces the codes by their strings.
func (c *column) dropDictionaries() error {
	if !c.coded {
		return nil
	}
	flat, err := c.vector().Flatten()
	if err != nil {
		return err
	}
	c.coded, c.data, c.offsets = false, c.data[:0], c.offsets[:1]
	c.appendStrings(flat, 0)
	return nil
}
