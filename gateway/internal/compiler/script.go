package compiler

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/sql"
	"skein/sql/parse"
	"skein/sqlstate"
)

// Script is a request with several statements. Each is compiled when its turn comes,
// so it sees the tables and settings that the earlier ones have changed.
type Script struct {
	text  string
	spans [][2]int32 // byte offsets of the statements
	// SchemaUnknown says that the last statement returns rows, whose columns are known
	// only after the earlier statements have run.
	SchemaUnknown bool
	// controls says that a statement begins or ends a transaction.
	controls bool
	// firstCommit is the number of leading statements that commit nothing.
	firstCommit int
}

// unknownResult is the placeholder for the result of a script with SchemaUnknown. Only JDBC receives it, because that
// driver treats a schema without columns as that of an update.
var unknownResult = arrow.NewSchema([]arrow.Field{{Name: "?column?", Type: catalog.Text, Nullable: true}}, nil)

// script compiles a request with several statements. It runs none of them.
func (c *Compiler) script(ctx context.Context, env txn.Env, in *sessionctx.Scope, request *outline) (*Statement, error) {
	if request.parameters {
		return nil, sqlstate.New(sqlstate.SyntaxError, "a request with several statements cannot have parameters").
			WithHint("Send the statements one by one.")
	}
	s, last := request.script, request.script.Len()-1
	s.controls = request.controls
	st := &Statement{Script: s, Bound: &sql.BoundStatement{}, Scope: in}
	switch {
	case !c.endsWithRows(ctx, request):
	case request.defines:
		st.Result, s.SchemaUnknown = unknownResult, true
	default:
		final, err := c.CompileIn(ctx, env, in, s.Statement(last))
		if err != nil && request.setsConfig { // set_config may change the search path or the role.
			st.Result, s.SchemaUnknown = unknownResult, true
			break
		}
		if err != nil {
			return nil, s.Refused(last, err)
		}
		st.Result, st.Origins, st.Categories, st.ArrowType = final.Result, final.Origins, final.Categories, final.ArrowType
		if final.reads.shapedByRows { // The earlier statements may change the rows that decide its columns.
			st.Result, st.Origins, st.Categories, st.ArrowType, s.SchemaUnknown = unknownResult, nil, nil, nil, true
		}
	}
	return st, nil
}

// mayDefine reports whether a statement can change how later statements are bound.
func mayDefine(s *sql.Statement) bool {
	t := s.Tree
	return !returnsRows(s) && t.GetInsertStmt() == nil && t.GetUpdateStmt() == nil && t.GetDeleteStmt() == nil && t.GetMergeStmt() == nil ||
		t.GetExplainStmt() != nil
}

func callsSetConfig(s *sql.Statement) bool {
	return slices.ContainsFunc(parse.FindAll[*pgquery.FuncCall](s.Tree), func(f *pgquery.FuncCall) bool {
		return f.Funcname[len(f.Funcname)-1].GetString_().GetSval() == "set_config"
	})
}

func returnsRows(s *sql.Statement) bool {
	t := s.Tree
	if s.Verb != "" {
		return false
	}
	if query := t.GetSelectStmt(); query != nil {
		for query.Larg != nil {
			query = query.Larg
		}
		return query.IntoClause == nil
	}
	returning := len(t.GetInsertStmt().GetReturningList()) + len(t.GetUpdateStmt().GetReturningList()) +
		len(t.GetDeleteStmt().GetReturningList()) + len(t.GetMergeStmt().GetReturningList())
	return returning > 0 || s.Describes != parse.Nothing || t.GetExplainStmt() != nil || t.GetVariableShowStmt() != nil ||
		t.GetFetchStmt() != nil && !t.GetFetchStmt().Ismove
}

// Len returns the number of statements.
func (s *Script) Len() int { return len(s.spans) }

// Statement returns the text of statement i, counted from 0.
func (s *Script) Statement(i int) string {
	text := s.text[s.spans[i][0]:s.spans[i][1]]
	if len(s.text) > maxCachedText && len(text) <= parse.MaxTextBytes { // Caches must not keep the whole script alive.
		return strings.Clone(text)
	}
	return text
}

// Refused describes an error that was found in statement i before any statement has run.
func (s *Script) Refused(i int, err error) error { return s.locate(i, err, "no statement has run") }

// Failed describes the error of statement i after the earlier ones have run. Tx is the caller's
// transaction, or nil. Failed returns nil for nil.
func (s *Script) Failed(ctx context.Context, tx *txn.Transaction, i int, err error) error {
	if err == nil {
		return nil
	}
	outcome := "the earlier statements are committed"
	switch {
	case i == 0:
		outcome = "no other statement has run"
	case s.controls && tx != nil && !tx.Ended():
		outcome = "the transaction is still open"
	case s.controls:
		outcome = "a transaction that the request began and did not commit is rolled back"
	case tx != nil:
		outcome = "the earlier statements have run in the open transaction"
	}
	err = retry.Cause(ctx, err)
	// Clients repeat a request after 57P03, which would repeat its committed part.
	if sqlstate.CodeOf(err) == sqlstate.CannotConnectNow && i > s.firstCommit && (s.controls || tx == nil) {
		cause, _ := errors.AsType[*sqlstate.Error](err) // The code above came from such an error.
		err = sqlstate.New(sqlstate.UnknownTxnOutcome, "the request was cut short: %s", cause.Message).
			WithHint("Earlier statements may have committed. Check which, before you repeat the request.")
	}
	return retry.Partial(s.locate(i, err, outcome))
}

func (s *Script) locate(i int, err error, outcome string) error {
	return s.amend(i, err, fmt.Sprintf(" (statement %d of %d; %s)", i+1, s.Len(), outcome))
}

// Position returns the error of statement i with a position in the whole request.
func (s *Script) Position(i int, err error) error {
	if cause, ok := errors.AsType[*sqlstate.Error](err); !ok || cause.Position == 0 {
		return err
	}
	return s.amend(i, err, "")
}

func (s *Script) amend(i int, err error, suffix string) error {
	told := sqlstate.New(sqlstate.CodeOf(err), "%w", err)
	if cause := (*sqlstate.Error)(nil); errors.As(err, &cause) {
		*told = *cause
	}
	told.Message += suffix
	if told.Position > 0 {
		told.Position += utf8.RuneCountInString(s.text[:s.spans[i][0]])
	}
	if f, ok := errors.AsType[*Failure](err); ok {
		return &Failure{ID: f.ID, Text: f.Text, Began: f.Began, Err: told}
	}
	return told
}
