package compiler

import (
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/semantics"
	"skein/sql"
	"skein/sql/parse"
)

// outline is what the compiler keeps of a parsed request. The trees of a long script would not fit in memory together.
type outline struct {
	script *Script
	last   *sql.Statement // nil if there is no statement
	begun  bool           // a statement before script.firstCommit has begun a transaction

	// The other fields are set only for a script that is compiled as a whole, as in Flight SQL.
	whole      bool
	controls   bool // see Script
	parameters bool // a statement takes parameters
	defines    bool // a statement before the last one may change how later ones are bound
	setsConfig bool // a statement before the last one calls set_config
	// prepared says for each name of a PREPARE whether its statement returns rows.
	prepared map[string]bool
}

// read parses a request. A long one is parsed under the statement timeout, and can be cancelled by its id.
func (c *Compiler) read(ctx context.Context, env txn.Env, in *sessionctx.Scope, text string) (*outline, error) {
	postgres := in.Has(semantics.PostgresRequests)
	o := &outline{script: &Script{text: text}, whole: !postgres}
	if len(text) <= parse.MaxTextBytes {
		return o, parse.Each(context.WithoutCancel(ctx), text, !postgres, o.add)
	}
	const shown = "a long request that is being parsed" // It is not known yet whether the text has a password.
	return o, c.Planning(ctx, env, cluster.NewID(), shown, func(ctx context.Context, _ stmtstate.State) error {
		return parse.Each(ctx, text, !postgres, o.add)
	})
}

// add takes the next statement, whose Text begins at an offset of the request.
func (o *outline) add(s *sql.Statement, offset int) {
	if o.script.firstCommit == o.script.Len() && !o.mayCommit(s) {
		o.script.firstCommit++
	}
	o.script.spans = append(o.script.spans, [2]int32{int32(offset + s.Start), int32(offset + s.End)})
	previous := o.last
	o.last = s
	if !o.whole || previous == nil {
		return
	}
	if o.script.Len() == 2 {
		o.note(previous)
	}
	o.note(s)
	o.defines = o.defines || mayDefine(previous)
	o.setsConfig = o.setsConfig || !o.defines && callsSetConfig(previous)
}

// mayCommit reports whether the next statement may commit a change.
func (o *outline) mayCommit(s *sql.Statement) bool {
	switch s.Tree.GetTransactionStmt().GetKind() {
	case pgquery.TransactionStmtKind_TRANS_STMT_BEGIN, pgquery.TransactionStmtKind_TRANS_STMT_START:
		o.begun = true
		return false
	case pgquery.TransactionStmtKind_TRANS_STMT_COMMIT, pgquery.TransactionStmtKind_TRANS_STMT_ROLLBACK:
		return true
	}
	return !o.begun && s.Tree.GetVariableSetStmt() == nil
}

// note records what holds for a statement at any position of a script.
func (o *outline) note(s *sql.Statement) {
	o.controls = o.controls || s.Tree.GetTransactionStmt() != nil
	o.parameters = o.parameters || takesParameters(s)
	if p := s.Tree.GetPrepareStmt(); p != nil {
		if o.prepared == nil {
			o.prepared = map[string]bool{}
		}
		o.prepared[p.Name] = returnsRows(s.WithTree(p.Query))
	}
}
