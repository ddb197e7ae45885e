package reader

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/files/textcol"
	"skein/internal/types/coltype"
)

const documentKey = "skein.document"

// DocumentMetadata marks a field of Options.Table that is read as JSON or text, although the table stores it with a type that was
// inferred from a JSON file.
func DocumentMetadata(stored arrow.DataType) arrow.Metadata {
	return arrow.NewMetadata([]string{documentKey}, []string{catalog.TypeName(stored)})
}

// storedType returns the name in the DocumentMetadata of a column, or "".
func (c *column) storedType() string {
	if c.table == nil {
		return ""
	}
	name, _ := c.table.Metadata.GetValue(documentKey)
	return name
}

// tableType returns the type in which a column of Options.Table is read. Parquet and Arrow files keep their own type for an inferred
// column, because the write checks whether that fits.
func (c *column) tableType() arrow.DataType {
	if c.storedType() == "" {
		return c.table.Type
	}
	var own arrow.DataType
	for _, f := range c.in {
		switch {
		case f == nil || f.valueless:
		case f.stored == nil || !coltype.IsNested(f.stored) || own != nil && !arrow.TypeEqual(own, f.stored):
			return c.table.Type
		default:
			own = f.stored
		}
	}
	if own == nil {
		return c.table.Type
	}
	return own
}

// keepsStrings decides textcol.Spelling.Verbatim for a column of one text file.
func (u *union) keepsStrings(c *column, f *fileColumn, info *fileInfo) bool {
	if !c.declared || !coltype.HasJSON(c.Type) {
		return false
	}
	isDocument := c.table != nil && c.table.Metadata.FindKey(documentKey) >= 0
	if info.layout.Format != JSON || !u.Nested.Lists {
		return isDocument
	}
	quoting := f.profile.Quoting(c.Type)
	if quoting == textcol.QuotedScalars && !isDocument {
		info.notice(`all JSON values of column %q are strings such as "12" or "true", so they are read without their quotes; `+
			"to keep the strings, read the column as text and apply to_json", c.Name)
	}
	return quoting == textcol.PlainValues || isDocument && quoting != textcol.QuotedValues
}
