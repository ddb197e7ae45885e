package dialect

import (
	"slices"
	"strings"
)

// compressionMethods lists those of DuckDB.
var compressionMethods = []string{
	"alp", "alprd", "bitpacking", "chimp", "constant", "dict_fsst", "dictionary", "fsst", "none", "patas", "pfor", "rle", "roaring",
	"uncompressed", "zstd",
}

// usingCompression drops DuckDB's choice of an encoding from a column of CREATE TABLE or ALTER TABLE:
//
//	c text NOT NULL USING COMPRESSION fsst    c text NOT NULL
func usingCompression(x *text) {
	for i, t := range x.keywords() {
		altersTable := !x.opens(t.scope) && x.are(t.scope+1, "alter", "table")
		if !x.are(i, "using", "compression") || !altersTable && !x.listsColumns(t.scope) {
			continue
		}
		if slices.Contains(compressionMethods, strings.Trim(x.word(i+2), `'"`)) {
			x.replaceAll(i, i+2, "")
			continue
		}
		hint := "The methods of USING COMPRESSION are " + strings.Join(compressionMethods, ", ") + "."
		x.edits = append(x.edits, Edit{From: t.Start, To: t.End(), Text: t.Text + " ", Hint: hint}) // Only a changed text gets hints.
	}
}
