package querybind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/sql/internal/sqltype"
	"skein/sql/parse"
	"skein/sqlstate"
)

// FindObjects returns the objects that a name may mean. In stored SQL that is the one that it meant
// when the SQL was stored.
func (b *Resolver) FindObjects(kind privilege.Kind, name []string, location int32) ([]*catalog.Object, error) {
	if b.Env.Relations.Objects == nil {
		return nil, nil
	}
	if b.view != nil && !b.view.Defining {
		at := slices.IndexFunc(b.view.Objects, func(u catalog.ObjectUse) bool { return u.Offset == b.Statement().Offset(location) })
		if at < 0 {
			return nil, nil
		}
		o := b.Env.Relations.Objects.Object(b.view.Objects[at].ID)
		if o == nil {
			return nil, b.ErrorAt(sqlstate.UndefinedObject, location, "%s %q was dropped", kind, strings.Join(name, "."))
		}
		if o.Kind() != kind {
			return nil, nil
		}
		o, err := b.presentObject(name, o, location)
		return []*catalog.Object{o}, err
	}
	schema, n := "", len(name)
	if n > 3 || n == 3 && name[0] != parse.Database {
		return nil, nil
	} else if n > 1 {
		schema = name[n-2]
	}
	found, err := b.Env.Relations.Objects.ObjectsNamed(kind, schema, name[n-1])
	if b.inMacro() && (b.definer != nil || kind == privilege.Function && !b.view.calledByClient) {
		found = slices.DeleteFunc(slices.Clone(found), func(o *catalog.Object) bool { return !b.macroTrusts(o.ACL) })
	}
	if b.view != nil && b.view.trusted != nil {
		found = slices.DeleteFunc(slices.Clone(found), func(o *catalog.Object) bool { return b.distrusts(o.ACL) })
	}
	return found, b.WithLocation(err, location)
}

// findType returns the enum type or the domain that a name means, or nil. A definition needs USAGE on it.
func (b *Resolver) findType(name []string, location int32) (arrow.DataType, error) {
	found, err := b.FindObjects(privilege.Type, name, location)
	if len(found) == 0 {
		return nil, err
	}
	switch b.Statement().Tree.GetNode().(type) {
	case *pgquery.Node_CreateStmt, *pgquery.Node_AlterTableStmt, *pgquery.Node_CreateTableAsStmt, *pgquery.Node_ViewStmt, *pgquery.Node_CreateFunctionStmt,
		*pgquery.Node_CreateDomainStmt:
		err = b.Env.Relations.Objects.RequireObject(found[0], privilege.Usage, nil)
	}
	err = cmp.Or(err, b.UseObject(found[0], location))
	if d := found[0].Domain; d != nil {
		return sqltype.DomainType{DataType: d.Base.Type, Domain: found[0]}, err
	}
	return found[0].EnumType(), err
}

// UseObject records that the name at a location means an object. It checks EXECUTE on a function.
func (b *Resolver) UseObject(o *catalog.Object, location int32) error {
	if b.view != nil && b.view.Defining {
		b.view.use(catalog.ObjectUse{Offset: b.Statement().Offset(location), ID: o.ID})
		b.view.Temporary = b.view.Temporary || o.Temporary != nil
	}
	wanted := o.Kind().All() & privilege.Execute
	if b.skipsChecks() {
		wanted = 0
	}
	return b.WithLocation(b.Env.Relations.Objects.RequireObject(o, wanted, b.caller), location)
}

// useEnumConstants records the strings of a new view or function that are constants of enum types.
func (b *Resolver) useEnumConstants() {
	lexer := sqllex.New(b.Statement().Text)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		if enum, _ := b.EnumConstant(t.Start); enum != nil && t.Kind == sqllex.String {
			b.view.use(catalog.ObjectUse{Offset: t.Start, ID: catalog.ObjectID(enum.Object)})
		}
	}
}
