// Package jsondoc parses, normalizes and compares JSON documents.
//
// Both SQL types hold text. A json value is any valid document. A jsonb value is a
// document in normal form, which is the text that PostgreSQL prints for it. The normal
// form is stored, so it must not change.
package jsondoc

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"unsafe"

	"skein/internal/base/errtext"
	"skein/sqlstate"
)

// Limits of one document.
const (
	MaxDepth  = 10000   // levels of nesting; the limit of jsontext
	MaxValues = 1 << 23 // values and keys; it bounds a parser's index to 96 MiB
)

// The type json accepts duplicate keys and unpaired surrogates. Value.Text rejects the
// latter. All SQL text is valid UTF-8 already.
var options = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

// Parser indexes one document at a time and reuses its memory. The zero value is ready.
// A Parser must not be copied or used concurrently.
type Parser struct {
	// Grow, if set, reserves n more bytes before output that can far exceed the input.
	Grow func(dst []byte, n int) ([]byte, error)
	// Reserve, if set, is asked before the index of a large document grows by so many bytes.
	Reserve func(bytes int) error

	input   bytes.Buffer
	decoder jsontext.Decoder
	text    []byte
	nodes   []node     // values and keys in document order
	decoded []byte     // the results of Value.Text that had escapes
	members []member   // a stack of the objects that are being sorted
	keys    []plainKey // the same for normalizePlain
	digits  []byte     // of one number

	open      [scanDepth]int32 // the nodes of the arrays and objects that scan is in
	plainKeys bool             // no key of the document has an escape
}

// node locates a value in the text. next is the first node after its descendants.
type node struct{ start, end, next int32 }

// Parse validates and indexes a document. The result is valid until the parser's next use.
func (p *Parser) Parse(text []byte) (Value, error) { return p.ParseLevels(text, MaxDepth+1) }

// ParseTop is a faster Parse that indexes only the root and its children.
func (p *Parser) ParseTop(text []byte) (Value, error) { return p.ParseLevels(text, 1) }

// ParseLevels validates a whole document, and indexes the given number of levels below
// its root.
func (p *Parser) ParseLevels(text []byte, levels int) (Value, error) {
	p.text, p.decoded, p.members = text, p.decoded[:0], p.members[:0]
	if !p.scan(text, levels) {
		if err := p.decode(text, levels); err != nil {
			return Value{}, err
		}
	}
	return Value{p: p, end: 1}, nil
}

// decode indexes any document, and explains what is wrong with an invalid one.
func (p *Parser) decode(text []byte, levels int) error {
	p.input = *bytes.NewBuffer(text) // the decoder reads a Buffer in place
	p.decoder.Reset(&p.input, options...)
	p.nodes, p.plainKeys = p.nodes[:0], false
	if err := p.index(levels); err != nil {
		return parseError(text, err)
	}
	if rest := bytes.TrimLeft(text[p.nodes[0].end:], " \t\r\n"); len(rest) > 0 {
		return invalid(text, "unexpected text after the value", len(text)-len(rest))
	}
	return nil
}

// index adds the next value and the given number of levels below it.
func (p *Parser) index(levels int) error {
	d, at := &p.decoder, len(p.nodes)
	if at >= MaxValues {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "a JSON document has more than %d values and keys", MaxValues).
			WithHint("Split it into several rows.")
	}
	var err error
	p.nodes, err = roomForOne(p, p.nodes)
	if err != nil {
		return err
	}
	if kind := d.PeekKind(); levels == 0 || kind != '{' && kind != '[' {
		raw, err := d.ReadValue()
		end := int32(d.InputOffset())
		p.nodes = append(p.nodes, node{end - int32(len(raw)), end, int32(at + 1)})
		return err
	}
	if _, err := d.ReadToken(); err != nil {
		return err
	}
	p.nodes = append(p.nodes, node{start: int32(d.InputOffset()) - 1})
	for kind := d.PeekKind(); kind != '}' && kind != ']'; kind = d.PeekKind() {
		if err := p.index(levels - 1); err != nil {
			return err
		}
	}
	_, err = d.ReadToken()
	p.nodes[at].end, p.nodes[at].next = int32(d.InputOffset()), int32(len(p.nodes))
	return err
}

// parseError gives an error of the decoder a SQLSTATE.
func parseError(text []byte, err error) error {
	var syntax *jsontext.SyntacticError
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return invalid(text, "the text ends too early", len(text))
	case !errors.As(err, &syntax):
		return err
	case errtext.IsTooDeepJSON(syntax.Err):
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "a JSON document is nested more than %d levels deep", MaxDepth)
	}
	return invalid(text, syntax.Err.Error(), int(syntax.ByteOffset))
}

func invalid(text []byte, reason string, offset int) error {
	const context = 30
	near := text[max(offset-context, 0):min(offset+context, len(text))]
	return sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type json: %s at byte %d, near '%s'",
		reason, offset+1, bytes.ToValidUTF8(near, nil))
}

func (p *Parser) grow(dst []byte, n int) ([]byte, error) {
	if p.Grow == nil {
		return dst, nil
	}
	return p.Grow(dst, n)
}

// smallIndex is the number of entries up to which a parser's slices grow without Reserve.
const smallIndex = 4096

// roomForOne returns s with capacity for another entry, unless it is small. It leaves the margin that scan needs, so the
// next document of this size takes the faster way.
func roomForOne[T any](p *Parser, s []T) ([]T, error) {
	if len(s) < max(cap(s)-nodesPerMember, smallIndex) || p.Reserve == nil {
		return s, nil
	}
	var entry T
	growth := cap(s) / 2
	if err := p.Reserve(growth * int(unsafe.Sizeof(entry))); err != nil {
		return s, err
	}
	return append(make([]T, 0, cap(s)+growth), s...), nil
}
