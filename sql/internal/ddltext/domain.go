package ddltext

import (
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/semantics"
)

// formatDomain returns the statements that create a domain.
func formatDomain(o *catalog.Object, reader semantics.Set) string {
	out, later := "CREATE DOMAIN "+o.QualifiedName()+" AS"+strings.TrimPrefix(formatColumn(&o.Domain.Base, reader), QuoteIdent(catalog.DomainValue)), ""
	for _, k := range o.Domain.Checks {
		k.Expr = DomainCondition(k.Expr)
		if clause := " CONSTRAINT " + QuoteIdent(k.Name) + " " + FormatCheck(k); k.NotValid {
			later += ";\nALTER DOMAIN " + o.QualifiedName() + " ADD" + clause
		} else {
			out += clause
		}
	}
	return out + later
}

// DomainCondition writes VALUE in the check of a domain in upper case, as PostgreSQL does.
func DomainCondition(sql string) string {
	out, lexer := []byte(sql), sqllex.New(sql)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		if t.Text == catalog.DomainValue {
			copy(out[t.Start:], "VALUE")
		}
	}
	return string(out)
}

// signatureType is TypeName for a parameter or a result, which may have a domain.
func (p PostgreSQL) signatureType(c catalog.Column) string {
	if c.Domain != nil {
		return catalog.EnumName{Type: c.Domain, Visible: p.FindsObject(c.Domain)}.String()
	}
	return p.TypeName(c.Type)
}
