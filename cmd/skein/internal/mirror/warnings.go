package mirror

import (
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgtype"
)

// warnings describes the columns for which the same query can give a different result in Skein.
func (t *table) warnings() (warnings []string) {
	var kinds []string
	columns := map[string][]column{}
	for _, c := range t.Columns {
		if kind := c.difference(); kind != "" {
			columns[kind] = append(columns[kind], c)
			if len(columns[kind]) == 1 {
				kinds = append(kinds, kind)
			}
		}
	}
	for _, kind := range kinds {
		warnings = append(warnings, "values of "+columnList(columns[kind])+" "+kind)
	}
	if slices.ContainsFunc(t.Parts, func(p part) bool { return p.Listed }) {
		warnings = append(warnings, "its publication has a column list, so PostgreSQL refuses to change the type of a listed column, or to drop one without CASCADE")
	}
	return warnings
}

func (c *column) difference() string {
	text := slices.Contains([]uint32{pgtype.TextOID, pgtype.VarcharOID, pgtype.BPCharOID, pgtype.NameOID}, c.Base)
	switch {
	case c.Target.Enum:
	case c.Target.Rounded:
		return fmt.Sprintf("are rounded to %d places (see --numeric-scale and --text)", c.Target.Scale)
	case c.BaseName == "citext":
		return "are case-sensitive in Skein, unlike citext; compare them with lower()"
	case c.Base == pgtype.BPCharOID && !c.Target.Trimmed:
		return "keep the padding of char(n); compare them with rtrim()"
	case c.Target.Name == "text" && c.Arrays > 0 || !text && c.Target.Name == "text"+c.brackets():
		return "compare and sort as text, and not as " + c.TypeName
	case c.Linguistic:
		return "compare and sort by their bytes, and not by the collation " + c.Collation
	}
	return ""
}
