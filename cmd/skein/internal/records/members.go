package records

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/jsondoc"
	"skein/internal/files/textrows"
)

// Bounds of the members that a batch reports.
const (
	maxMembers   = 1000
	maxPathBytes = 256
)

// unknownMembers finds the members of objects that struct columns do not store.
type unknownMembers struct {
	found  []Member
	byPath map[string]int // indexes found
	path   []byte
	parser jsondoc.Parser
}

// structOf returns a struct type, or that of a list's innermost elements, or nil.
func structOf(dt arrow.DataType) *arrow.StructType {
	if list, ok := dt.(*arrow.ListType); ok {
		return structOf(list.Elem())
	}
	s, _ := dt.(*arrow.StructType)
	return s
}

// addBlock looks at some rows of a block.
func (u *unknownMembers) addBlock(block *textrows.Block, columns []column, rows []int32) {
	for at := range columns {
		typ := structOf(columns[at].Type)
		for i := 0; typ != nil && i < len(rows); i++ {
			cell := block.Cells[int(rows[i])*len(columns)+at]
			if cell == nullCell {
				continue
			}
			if v, err := u.parser.Parse(cell.Text(block.Data)); err == nil { // Otherwise it is SQL text, which names no members.
				u.path = append(u.path[:0], columns[at].Name...)
				u.addValue(v, typ)
			}
		}
	}
}

func (u *unknownMembers) addValue(v jsondoc.Value, typ *arrow.StructType) {
	switch v.Kind() {
	case jsondoc.Array:
		for element := v.First(); element.Exists(); element = element.Next() {
			u.addValue(element, typ)
		}
	case jsondoc.Object:
		for key := v.First(); key.Exists(); key = key.NextKey() {
			if name, err := key.Text(); err == nil && key.Next().Kind() != jsondoc.Null {
				u.addMember(name, key.Next(), typ)
			}
		}
	}
}

func (u *unknownMembers) addMember(name []byte, v jsondoc.Value, typ *arrow.StructType) {
	parent := len(u.path)
	u.path = append(append(u.path, '.'), name...)
	if at, known := typ.FieldIdx(string(name)); !known {
		u.count(u.path[:min(len(u.path), maxPathBytes)])
	} else if inner := structOf(typ.Field(at).Type); inner != nil {
		u.addValue(v, inner)
	}
	u.path = u.path[:parent]
}

func (u *unknownMembers) count(path []byte) {
	if at, ok := u.byPath[string(path)]; ok {
		u.found[at].Values++
	} else if len(u.found) < maxMembers {
		u.byPath[string(path)] = len(u.found)
		u.found = append(u.found, Member{string(path), 1})
	}
}
