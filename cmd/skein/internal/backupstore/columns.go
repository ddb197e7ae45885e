package backupstore

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/numericconv"
)

// ColumnRefs returns the columns of skein.stored_rows and skein.stored_changes that a table's files hold.
func ColumnRefs(t *catalog.Table) (refs []string) {
	for i, c := range t.Columns {
		if refs = append(refs, fmt.Sprintf("c%d", t.ColumnID(i))); coltype.HasNumeric(c.Type) {
			refs[i] += "_text"
		}
	}
	return refs
}

// ValueType returns the SQL type in which files hold a column's values. Enums, packed types and numerics are text.
func ValueType(dt arrow.DataType) arrow.DataType {
	return coltype.LabelType(numericconv.TextType(dt))
}

// Schema returns the schema of a table's files.
func Schema(t *catalog.Table) *arrow.Schema {
	fields := t.ArrowSchema().Fields()
	for i, f := range fields {
		if coltype.HasNumeric(f.Type) || coltype.HasPacked(f.Type) {
			fields[i].Type = ValueType(f.Type)
		}
	}
	return coltype.StorageSchema(arrow.NewSchema(fields, nil))
}
