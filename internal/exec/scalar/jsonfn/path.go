package jsonfn

import (
	"bytes"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// step leads from a value to one of its children.
type step struct {
	key   []byte
	index int
	// What the step applies to. A scalar leads to itself.
	object, array, scalar bool
}

func keyStep(key []byte) step  { return step{key: key, object: true} }
func indexStep(index int) step { return step{index: index, array: true} }

// elementStep is an index for an array and a key for an object. A nil element leads nowhere.
func elementStep(element []byte) step {
	index, isIndex := arrayIndex(element)
	return step{key: element, index: index, object: element != nil, array: isIndex}
}

// subscriptStep is the step of the operator -> with an integer. PostgreSQL treats a jsonb
// scalar as an array of one element.
func subscriptStep(document arrow.DataType, index int) step {
	return step{index: index, array: true, scalar: document == jsonb && (index == 0 || index == -1)}
}

func follow(v jsondoc.Value, steps ...step) jsondoc.Value {
	for i := 0; i < len(steps) && v.Exists(); i++ {
		switch s, kind := &steps[i], v.Kind(); {
		case kind == jsondoc.Object && s.object:
			v = v.Field(s.key)
		case kind == jsondoc.Array && s.array:
			v = v.Element(s.index)
		case !kind.Scalar() || !s.scalar:
			return jsondoc.Value{}
		}
	}
	return v
}

// Path stands for nested extractions whose keys and indexes are constant.
type Path struct {
	steps    []step
	compacts bool   // the last extraction removes white space from arrays and objects
	query    *chain // set by QueryPath
	wrapped  int    // see Wrapped
}

// Wrapped returns the empty path of a document that was put into one more object, under the key that the first step will take.
func (p Path) Wrapped() Path { return Path{wrapped: p.wrapped + 1} }

// Then returns the path extended by a call on its value, which has the given type. args are
// the call's other arguments. It returns false if the call is no such extraction.
func (p Path) Then(function string, document arrow.DataType, args []*columnar.Vector) (Path, bool) {
	duck := function == "json_extract" || function == "json_extract_string"
	if p.compacts || len(args) == 0 || slices.ContainsFunc(args, vec.AllNull) || !duck && !coltype.IsJSON(document) {
		return p, false
	}
	p.steps, p.compacts = slices.Clip(p.steps), duck
	indexed := args[0].Type.ID() == arrow.INT32
	switch function {
	case "json_extract", "json_extract_string":
		if !indexed {
			steps, err := appendDuckPath(p.steps, args[0].BytesAt(0))
			return Path{steps: steps, compacts: true, wrapped: p.wrapped}, err == nil
		}
		p.steps = append(p.steps, indexStep(scalar.IntArg(args[0], 0)))
	case "->", "->>":
		if indexed {
			p.steps = append(p.steps, subscriptStep(document, scalar.IntArg(args[0], 0)))
		} else {
			p.steps = append(p.steps, keyStep(args[0].BytesAt(0)))
		}
	case "#>", "#>>", "json_extract_path", "json_extract_path_text", "jsonb_extract_path", "jsonb_extract_path_text":
		for _, element := range appendPath(nil, args, 0) {
			p.steps = append(p.steps, elementStep(element))
		}
	default:
		return p, false
	}
	return p, true
}

// Keys returns the first steps that only an object can follow, and whether those are all.
func (p Path) Keys() (keys []string, complete bool) {
	for _, s := range p.steps {
		if !s.object || s.array {
			return keys, false
		}
		keys = append(keys, string(s.key))
	}
	return keys, true
}

// Compacts reports whether the last extraction removes white space from arrays and objects.
func (p Path) Compacts() bool { return p.compacts }

// ErrIrregular says that a kernel of Documents cannot compute a batch. The extractions must
// then run one by one, which gives each error its usual form.
var ErrIrregular = errors.New("a JSON document is invalid or very large")

// Documents finds several paths in one column of documents. It parses a row when the first path is needed, and caches
// the positions of all paths until Invalidate.
type Documents struct {
	paths  []Path
	levels int // steps of the longest path
	parser jsondoc.Parser
	shapes shapes
	parsed []bool  // by row
	places []place // by row and path
}

// place is the range of a value in its document. It is empty if the value is missing.
type place struct{ start, end int32 }

// Invalidate must be called before each new batch.
func (d *Documents) Invalidate() { d.parsed = d.parsed[:0] }

// Kernel adds a path, and returns the kernel that extracts it from the documents.
func (d *Documents) Kernel(p Path) kernel.Func {
	at := len(d.paths)
	p.steps = p.steps[p.wrapped:]
	d.shapes = shapes{skip: threshold.UnshapedDocuments.Int()}
	d.paths, d.levels = append(d.paths, p), max(d.levels, len(p.steps))
	if p.query != nil {
		return d.queryKernel(at, p.query)
	}
	return newKernel("", func(c *call) error {
		d.start(c.N)
		documents, asJSON := vec.TextOf(c.Args[0]), coltype.IsJSON(c.Out.Type)
		return c.Text(func(dst []byte, i int) ([]byte, error) {
			document := documents.At(i)
			places, err := d.placesOf(c, i, document)
			if err != nil {
				return dst, err
			}
			switch raw := document[places[at].start:places[at].end]; {
			case len(raw) == 0, raw[0] == 'n' && !asJSON:
				return c.null(dst, i)
			case raw[0] == '"' && !asJSON:
				if bytes.IndexByte(raw, '\\') >= 0 {
					return c.rewrite(dst, i, raw)
				}
				return append(dst, raw[1:len(raw)-1]...), nil
			case p.compacts && (raw[0] == '{' || raw[0] == '['):
				return c.rewrite(dst, i, raw)
			default:
				return append(dst, raw...), nil
			}
		})
	})
}

// start makes room for the rows of a batch, unless another kernel has.
func (d *Documents) start(rows int) {
	if len(d.parsed) == 0 {
		d.parsed, d.places = kernel.Sized(d.parsed, rows), kernel.Sized(d.places, rows*len(d.paths))
		clear(d.parsed)
	}
}

// placesOf returns the place of each path in the document of row i.
func (d *Documents) placesOf(c *call, i int, document []byte) ([]place, error) {
	places := d.places[i*len(d.paths):]
	if d.parsed[i] {
		return places, nil
	}
	d.parser.Reserve = c.doc.Reserve
	d.parsed[i] = d.locate(document, places)
	if !d.parsed[i] {
		return nil, ErrIrregular
	}
	return places, c.step()
}

// locate parses a document and writes the place of each path. It reports whether it could.
func (d *Documents) locate(document []byte, places []place) bool {
	if len(document) >= jsondoc.MaxValues { // the limit on values depends on the levels
		return false
	}
	if d.shapes.locate(document, places) {
		return true
	}
	root, err := d.parser.ParseLevels(document, d.levels)
	if err != nil {
		return false
	}
	for k := range d.paths {
		places[k] = place{}
		if v := follow(root, d.paths[k].steps...); v.Exists() {
			before, after := v.Around()
			places[k] = place{int32(len(before)), int32(len(document) - len(after))}
		}
	}
	d.shapes.missed(d, document)
	return true
}

// rewrite emits a string with escapes, or an array or object without its white space.
func (c *call) rewrite(dst []byte, i int, raw []byte) ([]byte, error) {
	v, err := c.doc.Parse(raw)
	if err == nil {
		dst, err = c.emitCompact(dst, i, v)
	}
	if err != nil {
		return dst, ErrIrregular
	}
	return dst, nil
}
