package bind

import (
	"maps"
	"reflect"
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/parse"
	"skein/sqlstate"
)

type dropCollation struct{ ifExists bool }

func (d *dropCollation) substitute(*substitution) (Statement, error) { return d, nil }

// TestRegisterByObjectType adds a statement that shares its syntax node with others.
func TestRegisterByObjectType(t *testing.T) {
	before := maps.Clone(statementBinders)
	t.Cleanup(func() { statementBinders = before })
	bind := func(text string) (*Bound, error) {
		statements, err := parse.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		return Bind(t.Context(), statements[0], Session{}, nil, nil)
	}
	registerDDL(func(_ *ddlBinder, s *pgquery.DropStmt) (*dropCollation, error) {
		return &dropCollation{s.MissingOk}, nil
	}, pgquery.ObjectType_OBJECT_COLLATION)

	if bound, err := bind("DROP COLLATION IF EXISTS c"); err != nil || !reflect.DeepEqual(bound.Statement, &dropCollation{true}) {
		t.Errorf("the registered statement: %+v, %v", bound, err)
	}
	if _, err := bind("DROP CONVERSION c"); sqlstate.CodeOf(err) != sqlstate.UndefinedObject {
		t.Errorf("another object type: %v", err)
	}
}
