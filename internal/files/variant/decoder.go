// Package variant turns the values of Parquet's logical type VARIANT into JSON text.
//
// A variant is stored as a struct. Its field metadata is a dictionary of object keys, and its field value holds the
// value in a binary encoding. A writer may move some parts of the values into the typed columns below a third field,
// typed_value. This is called shredding. The JSON text does not depend on it: an object always has its keys in byte order.
//
// The package decodes the binary encoding itself. The package of arrow-go allocates for each value, fails on NaN,
// and prints timestamps without a zone in the machine's zone.
package variant

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/sqlstate"
)

// ErrTooLarge says that the JSON text exceeds the limit of Decode.
var ErrTooLarge = errors.New("the variants are too large")

var errDepth = sqlstate.New(sqlstate.ProgramLimitExceeded, "a variant is nested more than %d levels deep", jsondoc.MaxDepth)

func damaged(format string, args ...any) error {
	return fmt.Errorf("a variant is malformed: "+format, args...)
}

// Decoder converts the vectors of one column. It reuses the buffers of its last result.
type Decoder struct {
	shredding *Shredding
	result    columnar.Vector
	text      []byte
	limit     int // of text

	keys    dictionary // of the current row
	depth   int
	members []member // a stack, with the members of the objects that are being written
	// unread is the number of bytes of the current binary value that no part has used. Parts that overlap could
	// otherwise expand exponentially.
	unread int
	scalar scalar
}

// member is a key of an object with the bytes from the start of its binary value on.
type member struct{ key, value []byte }

// NewDecoder returns a decoder of the vectors that have the struct type of s. It checks their strings, which may
// therefore have the type BYTEA.
func NewDecoder(s *Shredding) *Decoder { return &Decoder{shredding: s} }

// Decode returns a vector of type JSON with at most limit bytes of text. A row is NULL where the struct is. An error
// other than ErrTooLarge that has no SQLSTATE describes damage.
func (d *Decoder) Decode(stored *columnar.Vector, limit int) (*columnar.Vector, error) {
	d.text, d.limit, d.depth, d.members = d.text[:0], limit, 0, d.members[:0]
	offsets := append(d.result.Offsets[:0], 0)
	for row := range stored.Len {
		if !stored.IsNull(row) {
			if err := d.writeRow(stored, row); err != nil {
				return nil, err
			}
		}
		offsets = append(offsets, int32(len(d.text)))
	}
	d.result = columnar.Vector{Type: catalog.JSON, Len: stored.Len, Valid: stored.Valid, Offsets: offsets, Data: d.text}
	return &d.result, nil
}

func (d *Decoder) writeRow(stored *columnar.Vector, row int) (err error) {
	metadata := stored.Children[d.shredding.metadata]
	if metadata.IsNull(row) {
		return damaged("it has no metadata")
	}
	d.keys, err = parseDictionary(metadata.BytesAt(row))
	if err != nil {
		return err
	}
	if err := d.writeGroup(d.shredding.root, stored, row); err != nil {
		return err
	}
	return d.checkRoom(0)
}

// checkRoom fails unless n more bytes fit the limit.
func (d *Decoder) checkRoom(n int) error {
	if len(d.text)+n > d.limit {
		return ErrTooLarge
	}
	return nil
}

// open starts an array or an object.
func (d *Decoder) open(bracket byte) error {
	d.depth++
	if d.depth > jsondoc.MaxDepth {
		return errDepth
	}
	d.text = append(d.text, bracket)
	return nil
}

// endItem follows each element and member. close replaces the last comma.
func (d *Decoder) endItem() error {
	d.text = append(d.text, ',')
	return d.checkRoom(0)
}

func (d *Decoder) close(bracket byte) {
	d.depth--
	d.text = append(bytes.TrimSuffix(d.text, []byte{','}), bracket)
}

// sortMembers puts members into the order of their keys. The specification demands it, but not all writers comply.
func sortMembers(members []member) error {
	byKey := func(a, b member) int { return bytes.Compare(a.key, b.key) }
	inOrder := 1
	for inOrder < len(members) && byKey(members[inOrder-1], members[inOrder]) < 0 {
		inOrder++
	}
	if inOrder >= len(members) {
		return nil
	}
	slices.SortFunc(members, byKey)
	for i := 1; i < len(members); i++ {
		if byKey(members[i-1], members[i]) == 0 {
			return repeatedKey(members[i].key)
		}
	}
	return nil
}

func repeatedKey(key []byte) error { return damaged("an object has the key %.80q twice", key) }
