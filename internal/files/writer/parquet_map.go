package writer

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/schema"

	"skein/internal/types/coltype"
)

// mapNode returns the schema of a map. Its values are shredded as a list of structs. Parquet requires the entries and the
// keys, so dropOmitted then removes their definition levels.
func (w *parquetWriter) mapNode(name string, entry arrow.DataType, own Field, path []int) (schema.Node, error) {
	first := len(w.leaves)
	nullEntry := byte(len(path) + w.lists + 1)
	parts := make(schema.FieldList, 2)
	w.lists++
	defer func() { w.lists-- }()
	for i, part := range [...]string{"key", "value"} {
		var err error
		ofPart := fieldAt(fieldAt(own.Children, 0).Children, i)
		parts[i], err = w.optionalNode(part, coltype.Parts(entry)[i], ofPart, slices.Concat(path, []int{0, i}))
		if err != nil {
			return nil, err
		}
		for j := first; i == 0 && j < len(w.leaves); j++ {
			w.leaves[j].omitted = append(w.leaves[j].omitted, nullEntry+1)
		}
	}
	for _, l := range w.leaves[first:] {
		l.lists++
		l.omitted = append(l.omitted, nullEntry)
	}
	var err error
	parts[0], err = requiredCopy(parts[0])
	if err != nil {
		return nil, err
	}
	entries, err := schema.NewGroupNode("key_value", parquet.Repetitions.Repeated, parts, -1)
	if err != nil {
		return nil, err
	}
	return schema.NewGroupNodeLogical(name, parquet.Repetitions.Optional, schema.FieldList{entries}, schema.MapLogicalType{}, own.ID)
}

func requiredCopy(n schema.Node) (schema.Node, error) {
	group, ok := n.(*schema.GroupNode)
	if !ok {
		p := n.(*schema.PrimitiveNode)
		return schema.NewPrimitiveNodeLogical(p.Name(), parquet.Repetitions.Required, p.LogicalType(), p.PhysicalType(), p.TypeLength(), p.FieldID())
	}
	fields := make(schema.FieldList, group.NumFields())
	for i := range fields {
		fields[i] = group.Field(i)
	}
	return schema.NewGroupNodeLogical(n.Name(), parquet.Repetitions.Required, fields, n.LogicalType(), n.FieldID())
}

// dropOmitted renumbers the definition levels from a position on. It reports false if one of them is omitted.
func (l *leaf) dropOmitted(start int) bool {
	if l.omitted == nil {
		return true
	}
	for i, level := range l.def[start:] {
		for _, omitted := range l.omitted {
			if level == omitted {
				return false
			}
			if level > omitted {
				l.def[start+i]--
			}
		}
	}
	return true
}
