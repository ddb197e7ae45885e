package bind

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

func init() {
	registerOn((*binder).session, (*sessionBinder).do)
}

// Do runs a block of PL/pgSQL.
type Do struct{ Source string }

func (d *Do) substitute(*substitution) (Statement, error) { return d, nil }

// WithCalls is a statement that calls procedures or PL/pgSQL functions. It only describes the statement. To execute it, bind
// its text again with a RoutineCatalog that has Calls.
type WithCalls struct {
	// Statement has NULL for the result of each call. For CALL, it is the Query of the OUT parameters, or NoEffect.
	Statement Statement
}

func (w *WithCalls) substitute(*substitution) (Statement, error) { return w, nil }

// Described returns the statement inside a WithCalls, and any other statement itself.
func Described(s Statement) Statement {
	if w, ok := s.(*WithCalls); ok {
		return w.Statement
	}
	return s
}

func (b *sessionBinder) do(stmt *pgquery.DoStmt) (*Do, error) {
	given := map[string]string{}
	for _, n := range stmt.Args {
		def := n.GetDefElem()
		if _, repeated := given[def.Defname]; repeated {
			return nil, b.ErrorAt(sqlstate.SyntaxError, def.Location, "conflicting or redundant options")
		}
		given[def.Defname] = def.Arg.GetString_().GetSval()
	}
	source, hasSource := given["as"]
	if !hasSource {
		return nil, b.ErrorAt(sqlstate.SyntaxError, -1, "no inline code specified")
	}
	if language, named := given["language"]; named && !strings.EqualFold(language, catalog.PLpgSQL) {
		return nil, b.Unsupported(-1, "DO in language %q", language).WithHint("Use LANGUAGE plpgsql.")
	}
	return &Do{source}, nil
}

// call binds CALL. A built-in procedure hides a user's procedure of its name.
func (b *binder) call(stmt *pgquery.CallStmt) (Statement, error) {
	name := syntax.Strings(stmt.Funccall.Funcname)
	own, err := b.Resolver.FindObjects(privilege.Function, name, stmt.Funccall.Location)
	if Procedure(strings.Join(name, ".")).isBuiltIn() || len(own) == 0 && err == nil {
		return b.callProcedure(stmt)
	}
	outputs, err := b.CallProcedure(stmt.Funccall)
	if err != nil || outputs == nil {
		return &NoEffect{}, err
	}
	return &Query{Node: outputs, Schema: outputs.Schema()}, nil
}

// Plans returns the queries within a statement.
func Plans(s Statement) (plans []planner.Node) {
	_, _ = s.substitute(&substitution{check: func(n planner.Node) error { // It fails only if check does.
		plans = append(plans, n)
		return nil
	}})
	return plans
}
