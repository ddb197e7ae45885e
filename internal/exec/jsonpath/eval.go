package jsonpath

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"unsafe"

	"skein/internal/base/jsondoc"
	"skein/internal/exec/regex"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

const (
	invalidDatetimeArgument sqlstate.Code = "22031"
	invalidSubscript        sqlstate.Code = "22033"
	nonNumericItem          sqlstate.Code = "22036"
	singletonRequired       sqlstate.Code = "22038"
	arrayNotFound           sqlstate.Code = "22039"
	memberNotFound          sqlstate.Code = "2203A"
	numberNotFound          sqlstate.Code = "2203B"
	objectNotFound          sqlstate.Code = "2203C"
	untranslatableCharacter sqlstate.Code = "22P05"
)

// The bounds of what the evaluation of one document holds at a time.
const (
	maxItems    = 3 << 20  // The planner relies on this exceeding the objects that can have one key: jsondoc.MaxValues / 3.
	maxComputed = 64 << 20 // bytes
)

// ErrSuppressed replaces an error that a document causes in a silent evaluation.
var ErrSuppressed = errors.New("the jsonpath fails on the document")

// errFound ends an evaluation that needs only to know whether there is an item.
var errFound = errors.New("the jsonpath has an item")

// DatetimePrefix precedes the name of a variable whose string stands for a date or a time.
const DatetimePrefix = "\x01"

// Item is a value that a path yields.
type Item struct {
	// JSON is the value in normal form. A date or time is a string in ISO 8601.
	JSON   []byte
	value  jsondoc.Value // of an array or object
	moment moment
}

func itemOf(v jsondoc.Value) Item { return Item{JSON: v.Raw(), value: v} }

// datetime is the kind of the dates and times that methods yield.
const datetime = jsondoc.Kind(0)

func (it Item) kind() jsondoc.Kind {
	if it.moment.parts != 0 {
		return datetime
	}
	return jsondoc.KindOf(it.JSON)
}

// AppendText appends a string's content, a date or time as SQL writes it, or the JSON of another item.
// A timestamp with a time zone is written in the given zone.
func (it Item) AppendText(dst []byte, zone *casts.Zone) []byte {
	switch it.kind() {
	case datetime:
		return it.moment.appendSQL(dst, zone)
	case jsondoc.String:
		dst, _ = jsontext.AppendUnquote(dst, it.JSON) // a string in normal form always decodes
		return dst
	}
	return append(dst, it.JSON...)
}

// Evaluator runs paths on one document at a time, and reuses its memory. It must not be copied.
type Evaluator struct {
	// Interrupter is polled for cancellation during long evaluations.
	Interrupter regex.Interrupter
	// Reserve, if set, is told when many items need so many more bytes. Its error ends the evaluation.
	Reserve func(bytes int) error
	// Variables is the object with the values of the variables. It need not exist.
	Variables jsondoc.Value
	// Zone converts between times with and without a time zone. If it is nil, that is an error.
	Zone *casts.Zone
	// Silent replaces the errors that a document causes by ErrSuppressed.
	Silent bool

	lax           bool
	tolerant      bool // a missing member or element is no error
	root, current Item
	last          int // index in the array of the innermost subscript
	steps         int

	lists    []*[]Item // a stack, of which depth are in use
	depth    int
	items    int    // in those lists
	reserved int    // the items for which Reserve was called
	computed []byte // the JSON of computed items
	pairs    []*jsondoc.Parser
	paired   int // of pairs in use
	texts    [2][]byte
	numbers  jsondoc.Parser
}

func (e *Evaluator) reset(p *Path, document jsondoc.Value) {
	e.lax, e.tolerant, e.root = !p.strict, !p.strict, itemOf(document)
	e.depth, e.items, e.paired, e.computed = 0, 0, 0, e.computed[:0]
}

// Query returns the items of a path, which are valid until the next call. With ErrSuppressed, it
// returns those before the error.
func (e *Evaluator) Query(p *Path, document jsondoc.Value) ([]Item, error) {
	e.reset(p, document)
	return e.collect(p.root, e.root)
}

// Exists reports whether a path has an item.
func (e *Evaluator) Exists(p *Path, document jsondoc.Value) (bool, error) {
	e.reset(p, document)
	return e.exists(p.root, e.root)
}

// Match returns the result of a predicate. It returns ErrSuppressed if that is unknown.
func (e *Evaluator) Match(p *Path, document jsondoc.Value) (bool, error) {
	switch items, err := e.Query(p, document); {
	case err != nil && err != ErrSuppressed:
		return false, err
	case len(items) == 1 && items[0].kind() == jsondoc.Boolean:
		return items[0].JSON[0] == 't', nil
	case len(items) == 1 && items[0].kind() == jsondoc.Null:
		return false, ErrSuppressed
	}
	return false, e.fail(singletonRequired, "the jsonpath must yield a single boolean")
}

func (e *Evaluator) exists(n *node, it Item) (bool, error) {
	if !e.lax { // A later error counts too.
		items, err := e.collect(n, it)
		return len(items) > 0, err
	}
	if err := e.run(n, it, nil); err != errFound {
		return false, err
	}
	return true, nil
}

func (e *Evaluator) fail(code sqlstate.Code, message string) error {
	if e.Silent {
		return ErrSuppressed
	}
	return sqlstate.New(code, "%s", message)
}

// refuse returns the error for an item that a step does not accept.
func (e *Evaluator) refuse(code sqlstate.Code, n *node, needed string, it Item) error {
	if e.Silent {
		return ErrSuppressed
	}
	return sqlstate.New(code, "the jsonpath step %.60s needs %s, but got %.60s", n.appendStep(nil), needed, it.JSON)
}

// mismatch is refuse for a structural error, which lax mode ignores.
func (e *Evaluator) mismatch(code sqlstate.Code, n *node, needed string, it Item) error {
	if e.tolerant {
		return nil
	}
	return e.refuse(code, n, needed, it)
}

// tick counts one unit of work, and checks for cancellation and the bounds.
func (e *Evaluator) tick() error {
	const parserBytes = 1 << 10
	if e.items > maxItems || len(e.computed)+e.paired*parserBytes > maxComputed {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the jsonpath yields more than %d items or computes more than %d MiB for one document", maxItems, maxComputed>>20).
			WithHint("Add a filter, or split the document with jsonb_array_elements or jsonb_each.")
	}
	const itemsPerReservation = 1024
	if e.items > e.reserved+itemsPerReservation && e.Reserve != nil {
		if err := e.Reserve((e.items - e.reserved) * int(unsafe.Sizeof(Item{}))); err != nil {
			return err
		}
		e.reserved = e.items
	}
	e.steps++
	if e.steps%64 != 0 {
		return nil
	}
	return e.Interrupter.Interrupted()
}

// list returns an empty list, which is valid until release.
func (e *Evaluator) list() *[]Item {
	if e.depth == len(e.lists) {
		e.lists = append(e.lists, new([]Item))
	}
	list := e.lists[e.depth]
	*list, e.depth = (*list)[:0], e.depth+1
	return list
}

// release frees the lists above a depth for reuse.
func (e *Evaluator) release(depth int) {
	const kept = 256
	for _, list := range e.lists[depth:e.depth] {
		e.items -= len(*list)
		if cap(*list) > kept {
			*list = nil
		}
	}
	e.depth = depth
}

func (e *Evaluator) collect(n *node, it Item) ([]Item, error) {
	list := e.list()
	err := e.run(n, it, list)
	return *list, err
}

// operand is collect that, in lax mode, replaces arrays by their elements.
func (e *Evaluator) operand(n *node, it Item) ([]Item, error) {
	items, err := e.collect(n, it)
	if err != nil || !e.lax || len(items) == 1 && items[0].kind() != jsondoc.Array {
		return items, err
	}
	flat := e.list()
	for i := 0; i < len(items) && err == nil; i++ {
		err = e.run(unwrapping, items[i], flat)
	}
	return *flat, err
}

var unwrapping = &node{op: opElements}

// keep returns an item for the bytes that were appended to e.computed.
func (e *Evaluator) keep(grown []byte) Item {
	it := Item{JSON: grown[len(e.computed):]}
	e.computed = grown
	return it
}

// content returns the text of a string, or the JSON of another scalar. It may use one of two buffers.
func (e *Evaluator) content(it Item, buffer int) []byte {
	if bytes.IndexByte(it.JSON, '\\') < 0 {
		return bytes.Trim(it.JSON, `"`)
	}
	e.texts[buffer] = it.AppendText(e.texts[buffer][:0], nil)
	return e.texts[buffer]
}
