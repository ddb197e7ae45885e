package jsonfn

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	both := func(symbol, name, doc string, overloads ...scalar.Overload) {
		operator(symbol, doc, overloads...)
		declare(name, doc, overloads...)
	}
	both("||", "jsonb_concat", "Merges two jsonb objects, or concatenates other jsonb values as arrays.", form(jsonb, builds(concat), jsonb, jsonb))
	both("-", "jsonb_delete", "Removes keys, string elements or the element at an index from a jsonb value.",
		form(jsonb, writes(remove), jsonb, text), form(jsonb, writes(remove), jsonb, integer), form(jsonb, writes(remove), jsonb, texts))
	both("#-", "jsonb_delete_path", "Removes the value at a path.", form(jsonb, writes(editor(deleteValue, deleteValue)), jsonb, texts))
	declare("jsonb_set", "Replaces the value at a path. It adds a missing last key or element, unless create_if_missing is false.",
		named(form(jsonb, builds(editor(replaceValue, setValue)), jsonb, texts, jsonb, boolean), "jsonb_in path replacement create_if_missing", "true"))
	declare("jsonb_insert", "Adds a new key, or inserts an element before or after the one at a path.",
		named(form(jsonb, builds(editor(insertBefore, insertAfter)), jsonb, texts, jsonb, boolean), "jsonb_in path replacement insert_after", "false"))
	declare("jsonb_set_lax", "jsonb_set with a treatment for a NULL replacement: "+treatments+".",
		named(form(jsonb, builds(setLax), jsonb, texts, jsonb, boolean, text),
			"jsonb_in path replacement create_if_missing null_value_treatment", "true", "use_json_null")).NonStrict = true
	lowered("jsonb_assign", "Implements SET column[subscript] = value. The arguments are the document, the value and the subscripts.",
		variadic(form(jsonb, builds(assign), jsonb, jsonb, text))).NonStrict = true
}

func concat(c *call, dst []byte, i int) ([]byte, error) {
	a, b := c.bytes(0, i), c.bytes(1, i)
	brackets := "[]"
	if a[0] == '{' && b[0] == '{' {
		brackets = "{}"
	}
	dst = append(dst, brackets[0])
	for _, part := range [][]byte{a, b} {
		if part[0] == brackets[0] {
			part = part[1 : len(part)-1]
		}
		if len(part) > 0 {
			dst = append(jsondoc.Separate(dst, ","), part...)
		}
	}
	return append(dst, brackets[1]), nil
}

func remove(c *call, dst []byte, i int) ([]byte, error) {
	v, err := c.doc.ParseTop(c.bytes(0, i))
	switch {
	case err != nil:
		return dst, err
	case v.Kind().Scalar():
		return dst, invalidArgument("cannot delete from the JSON scalar %.40s", v.Raw())
	case c.Args[1].Type.ID() != arrow.INT32:
		keys, err := c.readPath(c.Args[1:], i)
		if err != nil {
			return dst, err
		}
		return c.without(dst, v, func(name, _ jsondoc.Value) bool {
			return slices.ContainsFunc(keys, func(key []byte) bool { return key != nil && name.IsString(key) })
		})
	case v.Kind() == jsondoc.Object:
		return dst, invalidArgument("cannot delete from a JSON object by an integer index")
	}
	target := v.Element(scalar.IntArg(c.Args[1], i))
	return c.without(dst, v, func(_, value jsondoc.Value) bool { return value == target })
}

// without appends the document with some children of parent dropped. It keeps the normal
// form. An array element is its own name.
func (c *call) without(dst []byte, parent jsondoc.Value, drop func(name, value jsondoc.Value) bool) (_ []byte, err error) {
	before, after := parent.Around()
	raw := parent.Raw()
	dst = append(append(dst, before...), raw[0])
	for e := parent.First(); e.Exists() && err == nil; e, err = e.Next(), c.step() {
		name := e
		if parent.Kind() == jsondoc.Object {
			e = e.Next()
		}
		if drop(name, e) {
			continue
		}
		if dst = append(jsondoc.Separate(dst, ", "), name.Raw()...); name != e {
			dst = append(append(dst, ": "...), e.Raw()...)
		}
	}
	return append(append(dst, raw[len(raw)-1]), after...), err
}

// replacement reads a jsonb argument, with JSON null for NULL.
func (c *call) replacement(arg, i int) []byte {
	if arg >= len(c.Args) || c.Args[arg].IsNull(i) {
		return jsonNull
	}
	return c.bytes(arg, i)
}

var jsonNull = []byte("null")

// editor edits by the arguments document, path, value and flag. The flag chooses the action.
func editor(ifFalse, ifTrue action) rowFunc {
	return func(c *call, dst []byte, i int) ([]byte, error) {
		path, err := c.readPath(c.Args[1:2], i)
		if err != nil {
			return dst, err
		}
		e := pathEdit{c, ifFalse, path, c.replacement(2, i)}
		if c.flag(3, i) {
			e.action = ifTrue
		}
		return e.apply(dst, c.bytes(0, i))
	}
}

const treatments = "use_json_null, delete_key, return_target or raise_exception"

func setLax(c *call, dst []byte, i int) ([]byte, error) {
	switch {
	case c.Args[0].IsNull(i) || c.Args[1].IsNull(i) || c.Args[3].IsNull(i):
		return c.null(dst, i)
	case c.Args[4].IsNull(i):
	case !c.Args[2].IsNull(i) || string(c.bytes(4, i)) == "use_json_null":
		return editor(replaceValue, setValue)(c, dst, i)
	case string(c.bytes(4, i)) == "delete_key":
		return editor(deleteValue, deleteValue)(c, dst, i)
	case string(c.bytes(4, i)) == "return_target":
		return append(dst, c.bytes(0, i)...), nil
	case string(c.bytes(4, i)) == "raise_exception":
		return dst, sqlstate.New(nullNotAllowed, "the replacement of jsonb_set_lax is NULL, and null_value_treatment is raise_exception")
	}
	return dst, invalidArgument("null_value_treatment must be %s", treatments)
}

func assign(c *call, dst []byte, i int) ([]byte, error) {
	path, err := c.readPath(c.Args[2:], i)
	if err != nil {
		return dst, err
	}
	e := pathEdit{c, assignValue, path, c.replacement(1, i)}
	if slices.ContainsFunc(e.path, func(element []byte) bool { return element == nil }) {
		return dst, sqlstate.New(nullNotAllowed, "a jsonb subscript in an assignment must not be NULL")
	}
	if c.Args[0].IsNull(i) {
		return c.null(dst, i)
	}
	return e.apply(dst, c.bytes(0, i))
}
