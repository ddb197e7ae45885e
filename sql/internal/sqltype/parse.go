package sqltype

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// ParseType returns the public type that a SQL type name such as numeric(9,2) stands for.
// It ignores the length of a VARCHAR.
func ParseType(name string) (arrow.DataType, error) {
	statements, err := parse.Parse("SELECT CAST(NULL AS " + name + ")")
	if err != nil {
		return nil, err
	}
	targets := statements[0].Tree.GetSelectStmt().GetTargetList()
	if len(statements) > 1 || len(targets) != 1 || !targets[0].GetResTarget().GetVal().GetTypeCast().GetArg().GetAConst().GetIsnull() {
		return nil, sqlstate.New(sqlstate.SyntaxError, "%q is not the name of a type", name)
	}
	t, err := Resolve(syntax.NewReporter(statements[0]), targets[0].GetResTarget().GetVal().GetTypeCast().GetTypeName())
	return t.DataType, err
}
