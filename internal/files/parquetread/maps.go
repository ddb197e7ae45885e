package parquetread

import "skein/internal/types/arrowtype"

// Maps returns the shape that has the maps and the variants of a column. Their SQL types are a list of entries and JSON.
func (f *File) Maps(column int) arrowtype.Shape { return f.columns[column].maps() }

func (n *node) maps() arrowtype.Shape {
	if n.shredding != nil || n.wasVariant {
		return arrowtype.Shape{Variant: true}
	}
	if n.isMap {
		entry := n.children[0]
		return arrowtype.MapOf(entry.children[0].maps(), entry.children[1].maps())
	}
	parts := make([]arrowtype.Shape, len(n.children))
	for i, child := range n.children {
		parts[i] = child.maps()
	}
	return arrowtype.Nested(parts...)
}
