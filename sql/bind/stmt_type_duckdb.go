package bind

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/types/coltype"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	registerVerb(parse.CreateEnumOfQuery, (*binder).createEnumOfQuery)
	registerVerb(parse.ReplaceType, (*binder).createTypeAgain)
	registerVerb(parse.CreateTypeIfNotExists, (*binder).createTypeAgain)
}

// createEnumOfQuery runs the query while it binds the statement. The labels are its distinct values, in their order.
func (b *binder) createEnumOfQuery() (*DefineObject, error) {
	stmt := b.Statement().Tree.GetCreateTableAsStmt()
	name := stmt.GetInto().GetRel()
	if stmt.GetQuery().GetSelectStmt() == nil || stmt.Into.SkipData {
		return nil, b.ErrorAt(sqlstate.SyntaxError, -1, "an enum takes a list of strings or a query")
	}
	o, err := b.ddl().newObject(slices.DeleteFunc([]string{name.Catalogname, name.Schemaname, name.Relname}, func(part string) bool { return part == "" }))
	if err != nil {
		return nil, err
	}
	rows, err := b.SelectStmt(stmt.Query.GetSelectStmt(), nil)
	if err = cmp.Or(err, b.Resolver.Denied()); err != nil {
		return nil, err
	}
	if len(rows.Fields) != 1 {
		return nil, b.ErrorAt(sqlstate.SyntaxError, -1, "the query of an enum must return one column, not %d", len(rows.Fields))
	}
	var labels []string
	seen := map[string]bool{}
	err = b.searchTexts(rows, "the query of an enum", func(label string) error {
		if seen[label] {
			return nil
		}
		if len(labels) == maxLabels {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "the query of an enum returns more than %d labels", maxLabels).WithHint("Use a text column.")
		}
		labels, seen[label] = append(labels, label), true
		return nil
	})
	o.Enum = &catalog.Enum{Values: coltype.EnumValues(labels)}
	return &DefineObject{Object: o}, cmp.Or(err, checkType(&o))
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
	case tree.GetCreateTableAsStmt() != nil:
		out, err = b.createEnumOfQuery()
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
