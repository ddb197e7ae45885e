package ddltext

import (
	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/sqllex"
	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
)

// shapes returns the statements that mark the maps, variants and inferred lists of a table, which its SQL types do not show.
func (p Printer) shapes(t *catalog.Table) (statements []string) {
	keepsMaps := p.behaviors().Has(semantics.DuckDBDialect) && p.Catalog.Version >= int(compat.NestedFileTypes)
	for _, c := range t.Columns {
		if arrowtype.ShapeOf(c.ArrowType).ChangesSQL(keepsMaps) {
			option := "SET (arrow_type = " + sqllex.QuoteString(c.ArrowType) + ")"
			statements = append(statements, "ALTER TABLE "+alteredName(t)+" ALTER COLUMN "+QuoteIdent(c.Name)+" "+option)
		}
	}
	return statements
}

// alteredName returns the name of a table for the statements that follow its CREATE TABLE.
func alteredName(t *catalog.Table) string {
	if t.Temporary != nil {
		return QuoteIdent(t.Name)
	}
	return QuoteIdent(t.Schema) + "." + QuoteIdent(t.Name)
}
