package avroread

import (
	"errors"
	"fmt"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

// The JSON of a message has at most baseJSONBytes, and maxExpansion times the size of the message.
const (
	baseJSONBytes = 64 << 10
	maxExpansion  = 256
	maxJSONDepth  = 1000
)

// Transcoder writes messages as JSON. A map becomes an object. A union becomes its value, with the name of the branch
// if another branch could have the same JSON. A scalar that JSON lacks becomes a string with its SQL text.
// A Transcoder is not safe for concurrent use.
type Transcoder struct {
	schema  *Schema
	scalars map[*node]*scalarWriter
	tags    map[*node][]string // of unions
	types   comparison

	in    decoder
	out   []byte
	limit int // of out
	text  []byte
}

// scalarWriter holds one value at a time.
type scalarWriter struct {
	column *column
	format func(dst []byte, v *columnar.Vector, row int) []byte
}

// NewTranscoder returns a transcoder for the messages of a schema.
func NewTranscoder(s *Schema) *Transcoder {
	return &Transcoder{schema: s, scalars: map[*node]*scalarWriter{}, tags: map[*node][]string{}, types: comparison{named: s.named}}
}

// AppendJSON appends a message as JSON.
func (t *Transcoder) AppendJSON(dst, message []byte) ([]byte, error) {
	return t.appendJSON(dst, t.schema.root, message)
}

func (t *Transcoder) appendJSON(dst []byte, root *node, message []byte) ([]byte, error) {
	t.in, t.out = decoder{rest: message}, dst
	t.limit = len(dst) + min(baseJSONBytes+maxExpansion*len(message), maxBlockBytes)
	t.value(root, 0)
	if n := len(t.in.rest); n > 0 {
		t.in.fail(fmt.Errorf("%d bytes follow the value", n))
	}
	out, err := t.out, t.in.err
	t.in, t.out = decoder{}, nil
	if errors.Is(err, errShort) {
		err = errors.New("it ends within a value")
	}
	return out, err
}

func (t *Transcoder) value(n *node, depth int) {
	if len(t.out) > t.limit || depth > maxJSONDepth {
		t.in.fail(sqlstate.New(sqlstate.ProgramLimitExceeded, "the Avro value is nested too deeply, or is too large as JSON"))
	}
	switch branch := t.in.branch(n); {
	case t.in.err != nil:
	case branch < 0:
		t.out = append(t.out, "null"...)
	case n.kind == kindUnion:
		t.union(n, branch, depth+1)
	case n.kind == kindRecursion:
		t.value(t.schema.named[n.name], depth+1)
	case n.kind == kindRecord:
		t.out = append(t.out, '{')
		t.fields(n, depth+1)
	case n.kind == kindList:
		t.list(n, depth+1)
	default:
		t.scalar(n)
	}
}

func (t *Transcoder) union(n *node, branch, depth int) {
	if t.tags[n] == nil {
		t.tags[n] = t.types.tags(n)
	}
	child, tag := t.types.resolve(n.children[branch]), t.tags[n][branch]
	if tag == "" {
		t.value(child, depth)
		return
	}
	t.text = append(t.text[:0], tag...)
	t.out = append(jsondoc.AppendString(append(t.out, `{"`+BranchMember+`":`...), t.text), ',')
	if child.kind == kindRecord {
		t.fields(child, depth+1)
		return
	}
	t.out = append(t.out, `"`+ValueMember+`":`...)
	t.value(child, depth)
	t.out = append(t.out, '}')
}

// fields writes the rest of an object.
func (t *Transcoder) fields(n *node, depth int) {
	for i := 0; i < len(n.children) && t.in.err == nil; i++ {
		t.text = append(t.text[:0], n.fieldName(i)...)
		t.out = append(jsondoc.AppendString(t.out, t.text), ':')
		t.value(n.children[i], depth)
		t.out = append(t.out, ',')
	}
	t.close('}')
}

func (t *Transcoder) list(n *node, depth int) {
	brackets, element := "[]", n.children[0]
	var key *node
	if n.isMap() {
		brackets, key, element = "{}", element.children[0], element.children[1]
	}
	t.out = append(t.out, brackets[0])
	for count := t.in.items(); count > 0; count = t.in.items() {
		for ; count > 0 && t.in.err == nil; count-- {
			if key != nil {
				t.scalar(key)
				t.out = append(t.out, ':')
			}
			t.value(element, depth)
			t.out = append(t.out, ',')
		}
	}
	t.close(brackets[1])
}

// close ends an array or an object, each of whose members is followed by a comma.
func (t *Transcoder) close(bracket byte) {
	if last := len(t.out) - 1; t.out[last] == ',' {
		t.out = t.out[:last]
	}
	t.out = append(t.out, bracket)
}

func (t *Transcoder) scalar(n *node) {
	w := t.writerOf(n)
	w.column.reset()
	if t.in.value(w.column); t.in.err != nil {
		return
	}
	t.text = w.format(t.text[:0], &w.column.Vector, 0)
	if n.kind == kindBoolean || n.isNumber() && casts.IsDigit(t.text[len(t.text)-1]) { // NaN and the infinities are strings.
		t.out = append(t.out, t.text...)
	} else {
		t.out = jsondoc.AppendString(t.out, t.text)
	}
	if len(w.column.Data) > baseJSONBytes { // A cached transcoder must not keep large buffers.
		w.column.Data, t.text = nil, nil
	}
}

func (t *Transcoder) writerOf(n *node) *scalarWriter {
	w := t.scalars[n]
	if w == nil {
		plain, physical := *n, catalog.PhysicalType(n.typ)
		plain.branches = nil // value has read the branch.
		w = &scalarWriter{newColumn(&plain, physical), casts.Appender(physical)}
		t.scalars[n] = w
	}
	return w
}
