package bind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/privilege"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	registerVerb(parse.ReplaceType, (*binder).createTypeAgain)
	registerVerb(parse.CreateTypeIfNotExists, (*binder).createTypeAgain)
}

// createTypeAgain binds CREATE TYPE with IF NOT EXISTS or OR REPLACE. Columns refer to their type, so OR REPLACE can only
// repeat a definition.
func (b *binder) createTypeAgain() (Statement, error) {
	var out *DefineObject
	var err error
	switch tree := b.Statement().Tree; {
	case tree.GetCreateEnumStmt() != nil:
		out, err = b.ddl().createEnum(tree.GetCreateEnumStmt())
	case tree.GetCreateDomainStmt() != nil:
		out, err = createDomain(b.ddl(), tree.GetCreateDomainStmt())
	default:
		err = b.UnsupportedNode(tree, "")
	}
	if err != nil {
		return nil, err
	}
	o := &out.Object
	found, err := b.Resolver.FindObjects(privilege.Type, []string{o.Schema, o.Name}, -1)
	switch {
	case err != nil:
		return nil, err
	case len(found) == 0:
		return out, nil
	case b.Statement().Verb == parse.ReplaceType && !sameDefinition(found[0], o):
		return nil, sqlstate.New(sqlstate.DuplicateObject, "%s already exists with another definition", found[0]).
			WithHint("Run DROP TYPE first, or change the labels of an enum with ALTER TYPE.")
	}
	return &NoEffect{}, nil
}

// sameDefinition reports whether two enums have the same labels, or two domains without checks have the same base type.
func sameDefinition(a, b *catalog.Object) bool {
	if a.Enum != nil && b.Enum != nil {
		return slices.EqualFunc(a.Enum.Values, b.Enum.Values, func(x, y coltype.EnumValue) bool { return x.Label == y.Label })
	}
	if a.Domain == nil || b.Domain == nil || len(a.Domain.Checks)+len(b.Domain.Checks) > 0 {
		return false
	}
	x, y := &a.Domain.Base, &b.Domain.Base
	return arrow.TypeEqual(x.Type, y.Type) && x.MaxLength == y.MaxLength && x.Nullable == y.Nullable && x.Default == y.Default
}
