package shred

import (
	"math/bits"
	"slices"

	"skein/columnar"
	"skein/internal/types/docpath"
)

// Plan is how the column of a path follows from the fields of one chunk. It is immutable.
type Plan struct {
	header *Header
	path   docpath.Path
	steps  []step
	// The bytes of text that the plan takes from single fields, builds from several, and searches.
	copied, assembled, searched int
}

// step is what a Reader does for each row that has a field.
type step struct {
	field  *field
	op     op
	member bool // it writes a part of an object, and not the path's value itself
	frame  frame
	merged int      // the step that merges the remainder of the member's object, or none
	label  []byte   // to find in a remainder
	below  []string // the keys to follow in the text that is searched
}

type op uint8

const (
	writeText  op = iota // as it is stored
	writeFrame           // which has all the text
	writeEscaped
	writeInteger
	writeDecimal
	writeBoolean
	writeNumeric // in the encoding of package numeric
	closeObject
	mergeRemainder
	searchRemainder
	searchDocument
)

func (s *step) searches() bool { return s.op >= searchRemainder }

// Plan returns the plan of a path.
func (h *Header) Plan(path docpath.Path) *Plan {
	p := &Plan{header: h, path: path}
	if path.Selected() == 0 {
		return p
	}
	for i := 0; i < len(h.fields); i = h.fields[i].end {
		switch f, unchanged := &h.fields[i], len(path.Keys) == 0 && path.As == docpath.AsJSON && path.Kinds == docpath.Any; {
		case f.kind != unshredded:
			p.follow(i, path.Keys)
		case unchanged:
			p.steps, p.copied = append(p.steps, step{field: f, op: writeText, frame: noFrame, merged: none}), p.copied+f.bytes
		default:
			p.addSearch(step{field: f, op: searchDocument, below: path.Keys})
		}
	}
	return p
}

func (p *Plan) addSearch(s step) {
	s.merged = none
	p.steps, p.searched = append(p.steps, s), p.searched+s.field.bytes
}

// follow adds the steps for the values that some keys lead to from a field.
func (p *Plan) follow(at int, keys []string) {
	fields, found := p.header.fields, false
	if len(keys) == 0 {
		p.addResult(at)
		return
	}
	for i := at + 1; i < fields[at].end; i = fields[i].end {
		switch f := &fields[i]; {
		case f.kind != unshredded && f.key == keys[0]:
			found = true // All values of this key have fields.
			p.follow(i, keys[1:])
		case f.kind == unshredded && !found:
			p.addSearch(step{field: f, op: searchRemainder, label: appendLabel(nil, keys[0]), below: keys[1:]})
		}
	}
}

// addResult adds the steps for a field at the end of the path.
func (p *Plan) addResult(at int) {
	f := &p.header.fields[at]
	s := step{field: f, frame: noFrame, merged: none}
	switch {
	case f.kind&p.path.Selected() == 0:
		return
	case p.path.As == docpath.AsNumeric:
		s.op = writeNumeric
		p.steps = append(p.steps, s)
	case p.width() > 0 || p.storesForm(f):
		p.steps = append(p.steps, s)
	case f.kind == docpath.Object:
		p.addJSON(at, false)
		p.assembled += f.bytes
		return
	default:
		p.addJSON(at, false)
	}
	p.copied += f.bytes
}

// jsonForms has the step that writes a value of each kind, and the text around what is stored.
var jsonForms = map[docpath.Kinds]struct {
	op            op
	before, after string
}{
	docpath.Null:       {op: writeFrame, before: "null"},
	docpath.Boolean:    {op: writeBoolean},
	docpath.Integer:    {op: writeInteger},
	docpath.Decimal:    {op: writeDecimal},
	docpath.LongNumber: {op: writeText},
	docpath.String:     {writeText, `"`, `"`},
	docpath.Array:      {op: writeText},
	docpath.Object:     {writeFrame, "{", "}"},
}

// addJSON adds the steps that write a field as JSON. A separator follows each member, until its object is closed.
func (p *Plan) addJSON(at int, member bool) {
	s := step{field: &p.header.fields[at], member: member, merged: none}
	form, before := jsonForms[s.field.kind], make([]byte, 0, shortText)
	if s.field.kind == docpath.String && s.field.escapes {
		form.op, form.before, form.after = writeEscaped, "", ""
	}
	if member {
		before, form.after = appendLabel(before, s.field.key), form.after+separator
	}
	s.op, s.frame = form.op, newFrame(append(before, form.before...), form.after)
	if s.field.kind == docpath.Object {
		opening := s
		opening.frame.afterSize, s.op = 0, closeObject
		p.steps = append(p.steps, opening)
		p.addMembers(at)
	}
	p.steps = append(p.steps, s)
}

func appendLabel(dst []byte, key string) []byte {
	return append(appendQuoted(dst, []byte(key)), colon...)
}

func (p *Plan) addMembers(object int) {
	var members []int // their first steps
	for i, fields := object+1, p.header.fields; i < fields[object].end; i = fields[i].end {
		if members = append(members, len(p.steps)); fields[i].kind != unshredded {
			p.addJSON(i, true)
			continue
		}
		p.steps = append(p.steps, step{field: &fields[i], op: mergeRemainder, member: true})
		for _, member := range members {
			p.steps[member].merged = len(p.steps) - 1
		}
		return
	}
}

func (p *Plan) width() int { return columnar.Width(p.path.Type()) }

// storesForm reports whether the stored values of a field are those of the path's column.
func (p *Plan) storesForm(f *field) bool {
	return p.path.As != docpath.AsPresence && f.values != none && p.header.Pieces[f.values].Type == p.path.Type()
}

// Piece returns the piece that is the path's column as it is, if there is one.
func (p *Plan) Piece() (piece int, ok bool) {
	if len(p.steps) != 1 || p.steps[0].searches() {
		return none, false
	}
	f := p.steps[0].field
	return f.values, f.presence == none && p.storesForm(f)
}

// Constant reports whether the header shows that all rows have the same value.
func (p *Plan) Constant() bool {
	inAllRows := func(s step) bool { return s.field.presence == none && !s.searches() }
	return len(p.steps) == 0 || p.path.As == docpath.AsPresence && slices.ContainsFunc(p.steps, inAllRows)
}

// Assembles reports whether the column has objects that are built from their fields.
func (p *Plan) Assembles() bool { return p.assembled > 0 }

// Searches reports whether some values must be found in remainders or in text.
func (p *Plan) Searches() bool { return p.searched > 0 }

// Sparse reports whether a row has few of the fields, so that it costs far less than its page.
func (p *Plan) Sparse() bool {
	const share = 4
	values := 0
	for i := range p.steps {
		values += p.steps[i].field.count
	}
	return values*share < len(p.steps)*p.header.rows
}

// PageRows returns how many rows are best computed at once: a power of two up to a batch. Costly rows come in small
// pages, so that a read of few rows computes few others.
func (p *Plan) PageRows() int {
	const pageBytes, searchDiscount, copyDiscount = 16 << 10, 4, 64
	work := p.assembled + p.searched/searchDiscount
	if p.width() == 0 {
		work += p.copied / copyDiscount
	}
	rows := pageBytes * p.header.rows / max(work, 1)
	return 1 << (bits.Len(uint(min(max(rows, 1), blockRows))) - 1)
}

// Size estimates the bytes of the whole column in the cache, without the values that it Searches.
func (p *Plan) Size() int {
	if p.Constant() {
		return 0
	}
	if p.Assembles() {
		return p.assembled + p.copied + 4*p.header.rows
	}
	const nullBytes = 4 // at most: a NULL takes the room of a packed value, or an offset
	n := p.header.rows
	for _, s := range p.steps {
		if f := s.field; f.values != none && !s.searches() && p.path.As != docpath.AsPresence {
			piece := &p.header.Pieces[f.values]
			size := int(max(piece.Size, piece.Directory.Expanded))
			n += max(size, min(size*p.header.rows/f.count, nullBytes*p.header.rows))
		}
	}
	return n
}
