package shred

import (
	"bytes"
	"slices"

	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/types/docpath"
)

// Store gives a Reader the verified pieces of one chunk.
type Store interface {
	// Values returns at least one value of a piece, from an index on. The caller needs those before to, and takes more
	// or fewer. They are valid until the next call for this piece. Their dictionary is immutable.
	Values(piece, from, to int) (*columnar.Vector, error)
	// Bytes returns a piece that has no type. It is valid until the Reader is closed.
	Bytes(piece int) ([]byte, error)
}

// Reader computes rows of the column of a path. Ascending ranges cost as much as one long range. It reuses its memory,
// and belongs to one goroutine. The zero value is ready for Open.
type Reader struct {
	plan    *Plan
	store   Store
	cursors []cursor // by step
	parser  jsondoc.Parser
	entries mappedDictionary
	lines   lines
	texts   texts
	digits  digits
	members []byte // see merge

	from int // the first row of the output
	out  output
}

// output is the memory of a result.
type output struct {
	valid   []uint64
	data    []byte  // of text and booleans
	words   []int64 // of numbers
	offsets []int32
	codes   []int32
	dict    *columnar.Vector // not nil if the result has codes
}

// Open prepares the reader for a plan.
func (r *Reader) Open(p *Plan, store Store) {
	r.Close()
	r.plan, r.store, r.cursors = p, store, slices.Grow(r.cursors, len(p.steps))[:len(p.steps)]
}

// maxKeptLine bounds the memory of a closed Reader.
const maxKeptLine = 16 << 10

// Close drops the references to the chunk.
func (r *Reader) Close() {
	for i := range r.cursors {
		c := &r.cursors[i]
		*c = cursor{presence: c.presence, starts: c.starts, values: window{padded: c.values.padded}}
		for row := 0; c.starts != nil && row < stripRows; row++ {
			c.starts[row] = c.starts[row][:0] // A read may have failed.
		}
	}
	for row, line := range &r.lines {
		if cap(line) > maxKeptLine {
			r.lines[row], r.members = nil, nil
		}
	}
	r.texts.data = nil
	if r.plan != nil && r.plan.searched > 0 {
		r.parser = jsondoc.Parser{}
	}
	r.plan, r.store, r.cursors, r.entries, r.out.dict = nil, nil, r.cursors[:0], mappedDictionary{}, nil
}

// Detach makes the last result immutable.
func (r *Reader) Detach() { r.out = output{} }

// DetachAllButCodes is Detach for a caller that has copied the codes of the result, if it has any. The next result reuses
// their memory.
func (r *Reader) DetachAllButCodes() { r.out = output{codes: r.out.codes} }

// Read returns the rows [from, to), which are valid until the next Read.
func (r *Reader) Read(from, to int) (*columnar.Vector, error) {
	p, out, rows := r.plan, &r.out, to-from
	switch {
	case len(p.steps) == 0 || rows == 0:
		return columnar.NewNull(p.path.Type(), rows), nil
	case p.Constant():
		return columnar.NewConst(p.path.Type(), []byte{1}, rows), nil
	}
	r.from, out.valid = from, zeroed(out.valid, rows/64+2)
	if err := r.findDictionary(from, to); err != nil {
		return nil, err
	}
	v, fill := &columnar.Vector{Type: p.path.Type(), Len: rows}, r.scatter
	switch {
	case out.dict != nil:
		out.codes = zeroed(out.codes, rows)
		v.Codes, v.Dict = out.codes, out.dict
	case p.width() == 8:
		out.words = zeroed(out.words, rows)
		v.Data = columnar.Bytes(out.words)
	case p.width() == 1:
		out.data = zeroed(out.data, rows)
		v.Data = out.data
	default:
		r.startText(rows)
		fill = r.assemble
	}
	if err := r.eachStrip(from, to, fill); err != nil {
		return nil, err
	}
	if v.Data == nil && v.Dict == nil {
		v.Data, v.Offsets = out.data, out.offsets
	}
	v.Valid = columnar.Bytes(out.valid)[:columnar.BitmapBytes(rows)]
	if v.Dict != nil && p.steps[0].searches() {
		if err := r.entries.apply(p.path, v); err != nil {
			return nil, err
		}
	}
	switch columnar.CountBits(v.Valid, rows) {
	case 0:
		return columnar.NewNull(v.Type, rows), nil
	case rows:
		v.Valid = nil
	}
	return v, nil
}

func zeroed[T any](s []T, n int) []T {
	if n > cap(s) {
		return make([]T, n)
	}
	clear(s[:n])
	return s[:n]
}

func blockEnd(from, to int) int { return min(to, (from/blockRows+1)*blockRows) }

// eachStrip calls fill for the strips of some rows. It returns the rows that it has given a value.
func (r *Reader) eachStrip(from, to int, fill func(strip) (valid uint64, _ error)) error {
	for from < to {
		end := blockEnd(from, to)
		for i := range r.cursors {
			if err := r.cursors[i].seek(r.store, r.plan.steps[i].field, from, end, r.plan.header.rows); err != nil {
				return err
			}
		}
		for from < end {
			s, at := stripAt(from, end), from-r.from
			valid, err := fill(s)
			if err != nil {
				return err
			}
			r.out.valid[at/64] |= valid << (at % 64)
			r.out.valid[at/64+1] |= valid >> (64 - at%64)
			from += s.rows
		}
	}
	return nil
}

// found is a value that a search has found. Its kind is 0 if the path's column is NULL.
type found struct {
	text   []byte
	kind   docpath.Kinds
	number number
}

// search finds the path in a value of a step's field.
func (r *Reader) search(s *step, w *window, i int) (_ found, err error) {
	if w.vector.IsNull(i - w.first) {
		return found{}, nil
	}
	text := w.text(i)
	if s.op == searchRemainder {
		if text, err = findMember(text, s.label); text == nil {
			return found{}, err
		}
	}
	if len(s.below) == 0 {
		text = bytes.TrimSpace(text)
	} else {
		v := descend(parse(&r.parser, text, len(s.below)), s.below)
		if !v.Exists() {
			return found{}, nil
		}
		text = v.Raw()
	}
	kind, number := classify(text)
	return found{text, kind & r.plan.path.Selected(), number}, nil
}
