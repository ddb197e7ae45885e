package parquetread

import "skein/internal/arrowtype"

// Maps returns the shape that has the maps of a column. Their SQL type is a list of entries.
func (f *File) Maps(column int) arrowtype.Shape { return f.columns[column].maps() }

func (n *node) maps() arrowtype.Shape {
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
