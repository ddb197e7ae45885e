package sqltype

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// DomainType is the result of Reporter.FindType for a domain. No value has this type.
type DomainType struct {
	arrow.DataType
	Domain *catalog.Object
}

// OfDomain returns the base type of a domain, with its modifiers.
func OfDomain(o *catalog.Object) Type {
	base := &o.Domain.Base
	t := Type{DataType: base.Type, MaxLength: base.MaxLength, Unbounded: base.Declared.Plain, Declared: base.Declared, Domain: o.DomainCopy()}
	t.Declared.Text = base.TextKind()
	return t
}

// FindDomain returns the domain that t names, or nil. Resolve refuses domains, so that only a caller that enforces the
// constraints gets one.
func FindDomain(r *syntax.Reporter, t *pgquery.TypeName) (*catalog.Object, error) {
	parts := syntax.Strings(t.Names)
	if r.FindType == nil || t.PctType || t.Setof || len(parts) == 1 && IsBuiltIn(parts[0]) || len(parts) == 2 && catalog.ReservedSchema(parts[0]) {
		return nil, nil
	}
	dt, err := r.FindType(parts, t.Location)
	found, ok := dt.(DomainType)
	switch {
	case err != nil || !ok:
		return nil, r.WithLocation(err, t.Location)
	case len(t.ArrayBounds) > 0:
		return nil, r.Unsupported(t.Location, "an array of domain %s", found.Domain.QualifiedName()).WithHint("Use an array of the base type, or a domain over an array.")
	case len(t.Typmods) > 0:
		return nil, r.ErrorAt(sqlstate.SyntaxError, t.Location, "domain %s takes no modifier", found.Domain.QualifiedName())
	}
	return found.Domain.DomainCopy(), nil
}

// ResolveWithDomains is Resolve for a caller that enforces the constraints of Type.Domain.
func ResolveWithDomains(r *syntax.Reporter, t *pgquery.TypeName) (Type, error) {
	switch o, err := FindDomain(r, t); {
	case err != nil:
		return Type{}, err
	case o != nil:
		return OfDomain(o), nil
	}
	return Resolve(r, t)
}
