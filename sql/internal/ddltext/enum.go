package ddltext

import (
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
)

// FormatCreateType returns the statement that creates an enum type or a domain.
func FormatCreateType(p Printer, o *catalog.Object) string {
	if o.Domain != nil {
		return formatDomain(o.WithDomainTable(p.Table(o.DomainTable())), p.behaviors())
	}
	labels := make([]string, len(o.Enum.Values))
	for i, v := range o.Enum.Values {
		labels[i] = sqllex.QuoteString(v.Label)
	}
	return "CREATE TYPE " + o.QualifiedName() + " AS ENUM (" + strings.Join(labels, ", ") + ")"
}
