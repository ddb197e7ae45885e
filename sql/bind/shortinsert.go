package bind

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/sql/internal/querybind"
)

// noticeShortRows warns of rows that fill only the first columns of a table. DuckDB refuses them, so a writer of its
// dialect does not expect that a missing column shifts the later values. source has the columns of a query, or is nil.
func (n *insertion) noticeShortRows(values int, source []arrow.Field) {
	if n.explicit || !n.Session.Semantics().Has(semantics.DuckDBDialect) {
		return
	}
	filled, omitted := n.table.Columns[:values], n.table.Columns[values:]
	takesValue := func(c catalog.Column) bool { return c.Generated == "" }
	sameName := func(c catalog.Column, f arrow.Field) bool { return strings.EqualFold(c.Name, f.Name) }
	if !slices.ContainsFunc(omitted, takesValue) || slices.EqualFunc(filled, source, sameName) {
		return
	}
	querybind.Notice(n.Resolver, fmt.Sprintf("INSERT has values for %d of the %d columns of %s and stores them by position, so column %q gets its default: "+
		"list the columns, or write INSERT INTO ... BY NAME before a query", values, len(n.table.Columns), n.table.QualifiedName(), omitted[0].Name))
}
