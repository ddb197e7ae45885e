package funcdef

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/sqllex"
	"skein/internal/semantics"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// body checks the body, and stores it as one query.
func (b Binder) body(stmt *pgquery.CreateFunctionStmt, o *catalog.Object) error {
	s, as := b.Statement(), option(stmt.Options, "as")
	strs := syntax.Strings(as.GetArg().GetList().GetItems())
	var written string
	session, err := ddltext.DefinitionAt(b.Reporter, "", 0, b.Session) // Only a quoted body can have a comment.
	if err != nil {
		return err
	}
	switch {
	case (as == nil) == (stmt.SqlBody == nil) || len(strs) > 1:
		return b.ErrorAt(sqlstate.InvalidFunction, -1, "a function needs exactly one body").WithHint("Write AS $$ query $$, RETURN expression, or BEGIN ATOMIC query; END.")
	case as != nil && option(stmt.Options, "language") == nil:
		return b.ErrorAt(sqlstate.InvalidFunction, -1, "no language specified").WithHint("Add LANGUAGE sql.")
	case as != nil:
		written = trimmed(strs[0])
		o.Function.Body.Query = written
		lexer := sqllex.New(strs[0])
		if session, err = ddltext.DefinitionAt(b.Reporter, strs[0], lexer.Next().Start, b.Session); err != nil {
			return b.WithLocation(err, as.Location)
		}
		o.Function.Body.NumericRules = session.Semantics().Numerics()
	default:
		written = trimmed(standardBody(s.Text[s.Start:s.End]))
		o.Function.Body.Query = written
		if lexer := sqllex.New(written); strings.EqualFold(lexer.Next().Text, "return") {
			o.Function.Body.Query = "SELECT" + written[len("return"):] // of the same length
		}
	}
	o.Function.Body.Query = parse.ForStorage(o.Function.Body.Query)
	tables := b.Env.Catalog
	if as != nil { // As in PostgreSQL, the names in RETURN and BEGIN ATOMIC are resolved on the session's path.
		tables = b.onOwnPath(o.Function)
	}
	err = b.storeQuery(o, tables, session, as == nil)
	if err == nil && as != nil { // The trimmed text may be an unterminated comment.
		written = strs[0]
		_, err = parse.Parse(written)
	}
	cause, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || cause.Position == 0 {
		return err
	}
	if at := strings.LastIndex(s.Text[:s.End], written); at >= 0 {
		return cause.At(cause.Position + utf8.RuneCountInString(s.Text[:at]))
	}
	return cause.At(s.Position(as.GetLocation())) // The string has escapes.
}

// storeQuery binds the body as it is written, and stores it in a form that keeps its meaning. As in PostgreSQL, the
// time constants of an SQL-standard body are evaluated now, and those of a quoted body by each call. Positions in
// errors refer to the written query.
func (b Binder) storeQuery(o *catalog.Object, tables bindenv.Catalog, session querybind.Session, standard bool) error {
	body, written := &o.Function.Body, o.Function.Body.Query
	marked := session.Semantics()
	if !b.IsOpen(compat.NewerForms) { // An unchecked body keeps this comment, which release 0.5 must be able to read.
		marked &^= semantics.DuckDBExpressions
	}
	body.Query = semantics.Mark(written, marked)
	comment := len(body.Query) - len(written)
	notes, err := b.checkWritten(o, tables, session.Semantics().Has(semantics.KeywordColumns))
	if !standard && mayResolveLater(b, err) {
		o.Function.Unresolved, o.Function.Qualifiers = true, nil
		return nil
	}
	if cause, ok := errors.AsType[*sqlstate.Error](err); ok && cause.Position > comment {
		return cause.At(cause.Position - comment)
	} else if err != nil {
		return err
	}
	if !standard {
		notes.Times = nil
	}
	written = ddltext.NewTimeFixer(b.Ctx, session).Text(notes, written, comment)
	if stored := semantics.Mark(written, notes.Needed); stored != body.Query {
		body.Query, o.Function.Qualifiers = stored, nil
		_, err = b.checkQuery(o, tables)
	}
	return err
}

// mayResolveLater reports whether a body has failed on a missing name while check_function_bodies is off. pg_dump turns
// it off, and writes functions before the tables that they read.
func mayResolveLater(b Binder, err error) bool {
	missing := []sqlstate.Code{sqlstate.UndefinedTable, sqlstate.UndefinedFunction, sqlstate.UndefinedObject}
	if !slices.Contains(missing, sqlstate.CodeOf(err)) || !b.Env.Upgrade.Open(compat.DefinitionSettings) {
		return false
	}
	if !querybind.RestoresDump(b.Binder) {
		return false
	}
	if notices := b.Env.Session.Notices; notices != nil {
		notices.Notice("the function's body is not checked, and each call resolves its names: " + err.Error())
	}
	return true
}

// checkQuery binds the body. Positions in its errors are those of the stored query.
func (b Binder) checkQuery(o *catalog.Object, tables bindenv.Catalog) (syntax.Notes, error) {
	return b.checkWritten(o, tables, false)
}

// checkWritten is checkQuery for a body in which keywords may still stand for columns.
func (b Binder) checkWritten(o *catalog.Object, tables bindenv.Catalog, keywordColumns bool) (none syntax.Notes, _ error) {
	statements, err := parse.Stored(o.Function.Body.Query)
	switch {
	case err != nil:
		return none, err
	case len(statements) == 0:
		return none, sqlstate.New(sqlstate.InvalidFunction, "the body of the function is empty")
	case len(statements) > 1:
		return none, b.Unsupported(-1, "a function with several statements").WithHint("The body is one query, which is inlined.")
	}
	s := statements[0]
	if s.Tree.GetSelectStmt() == nil || s.Describes != parse.Nothing || s.Verb != "" {
		return none, b.Unsupported(-1, "a function whose body is not a query").WithHint("A function cannot change rows or definitions.")
	}
	if err := syntax.GateNewerSyntax(b.Reporter, s); err != nil {
		return none, err
	}
	session := querybind.WithNumerics(b.Session, o.Function.Body.NumericRules)
	checker := querybind.New(b.Ctx, s, session, tables, nil)
	checker.ReadsNoRows, checker.Scalar.KeywordsInBody = true, keywordColumns
	if keywordColumns {
		checker.Scalar.FunctionKeywords = querybind.FunctionKeywords(s, s.Tree.GetSelectStmt())
	}
	err = checker.DefineBody(o)
	if cause, ok := errors.AsType[*sqlstate.Error](err); ok && cause.Code == sqlstate.UndefinedFunction &&
		slices.ContainsFunc(parse.FindAll[*pgquery.FuncCall](s.Tree), func(f *pgquery.FuncCall) bool {
			return s.Position(f.Location) == cause.Position && syntax.Strings(f.Funcname)[len(f.Funcname)-1] == o.Name
		}) {
		return none, b.Unsupported(-1, "a recursive function").At(cause.Position).WithHint("Use WITH RECURSIVE in its body.")
	}
	return checker.Entered, err
}

// standardBody returns RETURN with its expression, or what stands between BEGIN ATOMIC and END.
func standardBody(statement string) string {
	statement = trimmed(statement)
	lexer, depth, last := sqllex.New(statement), 0, ""
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		word := strings.ToLower(t.Text)
		switch {
		case word == "(":
			depth++
		case word == ")":
			depth--
		case depth > 0 || slices.Contains([]string{"function", "returns", "setof", "."}, last): // a name
		case word == "return":
			return statement[t.Start:]
		case word == "atomic" && last == "begin":
			return statement[t.End():max(t.End(), len(statement)-len("end"))]
		}
		last = word
	}
	return ""
}

// trimmed removes the space, comments and semicolons around SQL.
func trimmed(text string) string {
	lexer, from, to := sqllex.New(text), len(text), len(text)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		if t.Text != ";" {
			from, to = min(from, t.Start), t.End()
		}
	}
	return text[from:to]
}
