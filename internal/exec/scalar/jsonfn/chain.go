package jsonfn

import (
	"bytes"
	"cmp"
	"slices"

	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/base/threshold"
	"skein/internal/exec/jsonpath"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
)

// This file computes the calls of QueryFunc that JSON_TABLE makes. Their paths are mostly chains of accessors, which
// need no evaluator, and the columns of a table share one parse of each item.

// chain is a jsonpath.Chain as steps, up to its first [*].
type chain struct {
	steps            []step
	keys             [][]byte // by step: its key as JSON
	elements, strict bool
	indexed          bool   // a step is an index
	then             *chain // what follows the [*], or nil
}

// chainOf returns nil unless a constant is the text of a chain.
func chainOf(source *columnar.Vector) *chain {
	if source == nil || vec.AllNull(source) {
		return nil
	}
	path, err := jsonpath.Parse(string(source.BytesAt(0)))
	if err != nil {
		return nil
	}
	return newChain(path)
}

// newChain returns nil unless a path is a chain.
func newChain(path *jsonpath.Path) *chain {
	parsed, ok := path.Chain()
	if !ok {
		return nil
	}
	// In strict mode, a later element could fail the path after the items of earlier ones were listed.
	if at := slices.IndexFunc(parsed.Accessors, func(a jsonpath.Accessor) bool { return a.All }); parsed.Strict && at >= 0 && at+1 < len(parsed.Accessors) {
		return nil
	}
	first := &chain{strict: parsed.Strict}
	c := first
	for _, a := range parsed.Accessors {
		if c.elements {
			c.then = &chain{}
			c = c.then
		}
		c.elements = a.All
		if a.All {
			continue
		}
		c.keys = append(c.keys, jsondoc.AppendString(nil, a.Key))
		if a.Key != nil {
			c.steps = append(c.steps, keyStep(a.Key))
		} else {
			c.steps, c.indexed = append(c.steps, indexStep(a.Index)), true
		}
	}
	return first
}

// find follows the steps in a jsonb document.
func (c *chain) find(v jsondoc.Cursor) jsondoc.Cursor {
	for i := range c.steps {
		if s := &c.steps[i]; s.object {
			v = v.Member(c.keys[i])
		} else {
			v = v.Element(s.index)
		}
	}
	return v
}

// isEmpty reports whether the chain yields nothing for a document in which its steps find nothing. It may be false all
// the same. Lax mode looks into the arrays on the way, and takes any other value for an array of one element.
func (c *chain) isEmpty(document []byte) bool {
	return !c.strict && !c.indexed && (len(c.steps) == 1 && document[0] != '[' || bytes.IndexByte(document, '[') < 0)
}

// only returns the one item of a chain, which may be nil, in a document. It reports false if the evaluator must find the items.
func (c *chain) only(document []byte) (item jsondoc.Cursor, ok bool) {
	if c == nil || c.elements {
		return nil, false
	}
	item = c.find(document)
	return item, item != nil || c.isEmpty(document)
}

// QueryPath returns the Path for a call of QueryFunc with a constant jsonpath, if that is a chain to one item. Its
// kernel takes all arguments of the call.
func QueryPath(source *columnar.Vector) (Path, bool) {
	c := chainOf(source)
	if c == nil || c.elements {
		return Path{}, false
	}
	return Path{steps: c.steps, query: c}, true
}

// queryKernel is QueryFunc for the path with an index. It leaves the irregular documents to the evaluator.
func (d *Documents) queryKernel(at int, path *chain) kernel.Func {
	var item [1]jsonpath.Item
	return newKernel(QueryFunc, func(c *call) error {
		d.start(c.N)
		if err := c.loadArguments(0); err != nil {
			return err
		}
		options, length := c.queryOptions(0)
		alone := len(d.paths) < threshold.SharedPaths.Int()
		documents, plain := vec.TextOf(c.Args[0]), options&^ErrorOnEmpty == ScalarOnly|Unquote|NullAsNull && length == 0
		return c.Text(func(dst []byte, i int) ([]byte, error) {
			document := documents.At(i)
			raw := document
			switch {
			case len(path.steps) == 0:
			case alone:
				raw, _ = path.find(document).Cut()
			default:
				places, err := d.placesOf(c, i, document)
				if err != nil {
					return dst, err
				}
				raw = document[places[at].start:places[at].end]
			}
			switch {
			case len(raw) == 0 && path.isEmpty(document):
				return c.appendResult(dst, i, nil, false)
			case len(raw) == 0:
				return queryText(c, dst, i)
			case plain && raw[0] == '"' && bytes.IndexByte(raw, '\\') < 0:
				return vec.AppendString(dst, raw[1:len(raw)-1]), nil
			case plain && (raw[0] == '-' || raw[0]-'0' < 10):
				return vec.AppendString(dst, raw), nil
			}
			item[0].JSON = raw
			return c.appendResult(dst, i, item[:], false)
		})
	})
}

// ItemsKernel returns the kernel that lists the elements of what QueryFunc returns with only the option Wrap. It
// neither writes that array nor parses it again. source is the jsonpath if it is constant, and otherwise nil.
func ItemsKernel(source *columnar.Vector) kernel.Func {
	path := chainOf(source)
	return newKernel(QueryFunc, func(c *call) error {
		return c.Build(func(list *columnar.Builder, i int) error {
			rows := list.Child(0)
			before := rows.Len()
			done, err := appendChain(rows, path, c.bytes(0, i))
			if !done {
				var items []jsonpath.Item
				var failed bool
				items, failed, err = c.pathItems(i)
				for k := rows.Len() - before; k < len(items) && !failed && err == nil; k++ {
					err = cmp.Or(c.Fits(len(items[k].JSON)), rows.AppendBytes(items[k].JSON))
				}
			}
			if rows.Len() > before {
				list.EndValue()
			}
			return cmp.Or(err, c.step())
		})
	})
}

// appendChain appends the items of a path, which may be nil. It reports false if the evaluator must find them. It
// may then have appended the first ones.
func appendChain(rows *columnar.Builder, path *chain, document []byte) (bool, error) {
	if path == nil || len(document) > vec.BatchBytes { // The evaluator bounds the items.
		return false, nil
	}
	v := path.find(document)
	switch {
	case v == nil:
		return path.isEmpty(document), nil
	case !path.elements && len(path.steps) == 0:
		return true, rows.AppendBytes(document)
	case !path.elements:
		item, _ := v.Cut()
		return true, rows.AppendBytes(item)
	case v[0] != '[':
		return false, nil
	}
	for v = v.Element(0); v != nil; {
		item, next := v.Cut()
		if path.then != nil {
			if done, err := appendChain(rows, path.then, item); !done || err != nil {
				return done, err
			}
		} else if err := rows.AppendBytes(item); err != nil {
			return true, err
		}
		v = next
	}
	return true, nil
}
