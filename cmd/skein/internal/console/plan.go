package console

import (
	"context"
	"encoding/json"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/parse"
	"skein/sqlstate"
)

// The leading comment hides these statements from the page's list of queries.
const (
	explainPrefix = "/* console */ EXPLAIN (FORMAT JSON) "
	analyzePrefix = "EXPLAIN (ANALYZE, FORMAT JSON) "
)

type explanation struct {
	Plan json.RawMessage `json:"plan"` // the document of EXPLAIN
	// Writes says that running the statement changes or locks something.
	Writes   bool `json:"writes"`
	Analyzed bool `json:"analyzed"`
}

// plan explains one statement. With Analyze it also runs the statement, unless that writes.
func (c *Console) plan(ctx context.Context, req *request) (any, error) {
	// The gateway checks the login before any text reaches the parser.
	if _, err := c.openSession(ctx, req); err != nil {
		return nil, err
	}
	tree, err := explainable(req.SQL)
	if err != nil {
		return nil, err
	}
	plan, err := c.explain(ctx, explainPrefix, req.SQL)
	if err != nil {
		return nil, err
	}
	out := explanation{Plan: plan}
	out.Writes, err = writes(tree, plan)
	if err != nil || out.Writes || !req.Analyze {
		return out, err
	}
	out.Analyzed = true
	out.Plan, err = c.explain(ctx, analyzePrefix, req.SQL)
	return out, err
}

// explainable returns the syntax tree of a statement that has a plan. It refuses a script,
// because EXPLAIN would cover the first statement and the gateway would run the others.
func explainable(sql string) (*pgquery.Node, error) {
	statements, err := parse.Parse(sql)
	if err != nil {
		return nil, err
	}
	if len(statements) != 1 {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a plan shows one statement, and the text has %d", len(statements)).
			WithHint("Select one statement in the editor.")
	}
	s := statements[0]
	if s.Parameterized {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the statement has parameters, whose values the console does not know").
			WithHint("Replace them with constants in the editor.")
	}
	switch s.Tree.GetNode().(type) {
	case *pgquery.Node_SelectStmt, *pgquery.Node_InsertStmt, *pgquery.Node_UpdateStmt, *pgquery.Node_DeleteStmt,
		*pgquery.Node_MergeStmt, *pgquery.Node_CreateTableAsStmt:
		if s.Describes == parse.Nothing && s.Verb == "" {
			return s.Tree, nil
		}
	}
	return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the statement has no plan").
		WithHint("SELECT, VALUES, INSERT, UPDATE, DELETE, MERGE and CREATE TABLE AS have plans.")
}

// explain returns the document of an EXPLAIN. The position of an error refers to sql.
func (c *Console) explain(ctx context.Context, prefix, sql string) (json.RawMessage, error) {
	r, err := c.run(ctx, prefix+sql, nil)
	if err != nil {
		e := sqlError(err)
		e.Position = max(e.Position-len(prefix), 0)
		return nil, e
	}
	if r.Cut != "" {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the plan is larger than %s", r.Cut).WithHint("Run EXPLAIN with skein sql.")
	}
	if len(r.Rows) != 1 || len(r.Rows[0]) != 1 || r.Rows[0][0] == nil {
		return nil, sqlstate.New(sqlstate.InternalError, "EXPLAIN did not return one document")
	}
	return json.RawMessage(*r.Rows[0][0]), nil
}

// writes reports whether a statement changes or locks a table, or changes a sequence.
func writes(tree *pgquery.Node, plan json.RawMessage) (bool, error) {
	var p struct{ Statement, Table string }
	err := json.Unmarshal(plan, &p)
	return !strings.EqualFold(p.Statement, "select") || p.Table != "" || callsSequence(tree), err
}

// callsSequence reports whether a statement changes a sequence. The syntax tree has every call of a
// sequence function, because a view cannot contain one.
func callsSequence(tree *pgquery.Node) bool {
	for _, call := range parse.FindAll[*pgquery.FuncCall](tree) {
		for _, part := range call.GetFuncname() {
			if name := strings.ToLower(part.GetString_().GetSval()); name == "nextval" || name == "setval" {
				return true
			}
		}
	}
	return false
}
