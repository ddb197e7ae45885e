package shred

import (
	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/types/docpath"
)

// Finder finds several paths in a batch of documents that are text. It parses a row once, when a path first needs it.
type Finder struct {
	paths  []docpath.Path
	levels int // keys of the longest path
	parser jsondoc.Parser
	parsed []bool // by row
	places []span // by row and path; empty if the value is missing
	values columnar.Vector
}

// Add adds a path before the first batch, and returns its index.
func (f *Finder) Add(path docpath.Path) int {
	f.paths, f.levels = append(f.paths, path), max(f.levels, len(path.Keys))
	return len(f.paths) - 1
}

// Reset begins a batch of some rows.
func (f *Finder) Reset(rows int) {
	f.parsed, f.places = zeroed(f.parsed, rows), zeroed(f.places, rows*len(f.paths))
}

// Column returns the column of the path with an index, as an immutable vector. Only the ascending rows sel need their
// documents and get their values, or all if sel is nil.
func (f *Finder) Column(index int, documents *columnar.Vector, sel []int32) (*columnar.Vector, error) {
	path, v := f.paths[index], &f.values
	*v = columnar.Vector{Type: documents.Type, Len: documents.Len, Data: v.Data[:0], Offsets: append(v.Offsets[:0], 0)}
	v.Valid = make([]byte, columnar.BitmapBytes(v.Len))
	for row := range v.Len {
		wanted := sel == nil
		if len(sel) > 0 && int(sel[0]) == row {
			wanted, sel = true, sel[1:]
		}
		if wanted && !documents.IsNull(row) {
			if text := f.find(index, row, documents.BytesAt(row)); len(text) > 0 {
				v.Data = append(v.Data, text...)
				columnar.SetBit(v.Valid, row)
			}
		}
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
	}
	path.Keys = nil
	out, err := Extract(path, v)
	if out == v {
		out = v.Clone()
	}
	return out, err
}

func (f *Finder) find(index, row int, text []byte) []byte {
	if len(f.paths[index].Keys) == 0 {
		return text
	}
	places := f.places[row*len(f.paths):][:len(f.paths)]
	if !f.parsed[row] {
		f.parsed[row] = true
		root := parse(&f.parser, text, f.levels)
		for i := range places {
			if v := descend(root, f.paths[i].Keys); v.Exists() {
				before, after := v.Around()
				places[i] = span{int32(len(before)), int32(len(text) - len(after))}
			}
		}
	}
	return text[places[index].from:places[index].to]
}

// parse returns a value that does not exist for invalid text, which is no jsonb and has no paths.
func parse(parser *jsondoc.Parser, text []byte, levels int) jsondoc.Value {
	root, _ := parser.ParseLevels(text, levels)
	return root
}

func descend(v jsondoc.Value, keys []string) jsondoc.Value {
	for i := 0; i < len(keys) && v.Exists(); i++ {
		v = v.Field([]byte(keys[i]))
	}
	return v
}
