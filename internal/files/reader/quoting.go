package reader

import (
	"skein/internal/base/coltype"
	"skein/internal/files/textcol"
)

// DocumentKey is the metadata key that marks a field of Options.Table whose type was inferred from nested JSON arrays or maps.
// No export of release 0.6 has such a column.
const DocumentKey = "skein.document"

// keepsStrings decides textcol.Spelling.Verbatim for a column of one text file.
func (u *union) keepsStrings(c *column, f *fileColumn, info *fileInfo) bool {
	if !c.declared || !coltype.HasJSON(c.Type) {
		return false
	}
	isDocument := c.table != nil && c.table.Metadata.FindKey(DocumentKey) >= 0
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
