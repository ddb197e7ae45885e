package querybind

import (
	"errors"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// resolveBody returns a copy of an unresolved function whose names mean what they would if its owner defined it now.
// The caller's search path and temporary tables have no bearing on that.
func resolveBody(b *Binder, o *catalog.Object, location int32) (*catalog.Object, error) {
	out, f := *o, *o.Function
	out.Function, f.Quoted, f.Qualifiers = &f, true, nil
	if !b.Resolver.resolving { // An enclosing body needs only the types, and may be this one.
		err := defineAsOwner(b, &out)
		if err == nil {
			return &out, nil
		}
		// A dump may define a caller before the tables of the body. Only the body tells the digits of a decimal.
		if !b.ReadsNoRows || !b.Resolver.readsNoSettings && slices.ContainsFunc(f.Results, hasDecimals) {
			if cause, ok := errors.AsType[*sqlstate.Error](err); ok {
				err = cause.WithDetail("The error is in the body of %s.", o).At(b.Statement().Position(location))
			}
			return nil, err
		}
	}
	f.Body.Query = "SELECT NULL" + strings.Repeat(", NULL", len(f.Results)-1)
	return &out, nil
}

func hasDecimals(c catalog.Column) bool {
	leaf, _ := coltype.Leaf(c.Type)
	return sqltype.IsDecimalOrNumeric(leaf)
}

// defineAsOwner records in a function what its names mean on its search path, or else in the default schema.
func defineAsOwner(b *Binder, o *catalog.Object) error {
	if b.Env.Access.Definers == nil {
		return b.Unsupported(-1, "a body that check_function_bodies has left unresolved, without a cluster,")
	}
	path := o.Function.SearchPath
	if path == nil {
		path = []string{catalog.DefaultSchema}
	}
	tables := b.Env.Access.Definers.ForOwner(&catalog.Object{ACL: o.ACL, Function: &catalog.Function{SearchPath: path}})
	own := New(b.Ctx, b.Statement(), b.Session, tables, nil)
	own.ReadsNoRows, own.Resolver.resolving, own.Resolver.readsNoSettings = true, true, true
	return own.DefineBody(o)
}
