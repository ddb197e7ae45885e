package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/compat"
	"skein/sql/internal/funcdef"
	"skein/sql/internal/syntax"
	"skein/sql/internal/tabledef"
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
		f.Quoted = stmt.SqlBody == nil && len(f.Body.Sources)+len(f.Body.Objects) > 0
	}
	return &DefineObject{Object: o}, err
}

func (b *ddlBinder) alterFunction(stmt *pgquery.AlterFunctionStmt) (*DefineObject, error) {
	old, err := b.functions().Find(stmt.Func)
	if err != nil {
		return nil, err
	}
	out := &DefineObject{Object: *old}
	return out, b.functions().Alter(&out.Object, stmt.Actions)
}

// CheckFunctionsGate refuses a feature that is behind compat.TableFunctions, while that is closed.
func CheckFunctionsGate(cluster compat.Cluster, feature string) error {
	return tabledef.CheckFunctionsGate(cluster, feature)
}
