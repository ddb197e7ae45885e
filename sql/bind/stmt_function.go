package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/compat"
	"skein/sql/internal/funcdef"
	"skein/sql/internal/syntax"
)

func init() {
	registerDDL((*ddlBinder).createFunction)
	registerDDL((*ddlBinder).alterFunction, schemaObjects...)
}

func (b *ddlBinder) functions() funcdef.Binder {
	return funcdef.Binder{Binder: b.lookup.Binder, Definitions: b.definitions()}
}

func (b *ddlBinder) createFunction(stmt *pgquery.CreateFunctionStmt) (*DefineObject, error) {
	o, err := b.newObject(syntax.Strings(stmt.Funcname))
	if err == nil {
		err = b.functions().Create(stmt, &o)
	}
	if f := o.Function; err == nil {
		f.Quoted = stmt.SqlBody == nil && f.Routine == nil && funcdef.HasNames(f)
	}
	return &DefineObject{Object: o, HasBody: true}, err
}

func (b *ddlBinder) alterFunction(stmt *pgquery.AlterFunctionStmt) (*DefineObject, error) {
	old, err := b.functions().Find(stmt.Func)
	if err != nil {
		return nil, err
	}
	out := &DefineObject{Object: *old}
	return out, b.functions().Alter(&out.Object, stmt.Actions)
}

// CheckFunctionsGate returns nil.
//
// Deprecated: Every cluster of this release allows SQL functions in the definition of a table.
func CheckFunctionsGate(compat.Cluster, string) error { return nil }
