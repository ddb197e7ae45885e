package bind

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/exec/scalar"
	"skein/internal/semantics"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/internal/tabledef"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	views := []pgquery.ObjectType{pgquery.ObjectType_OBJECT_VIEW, pgquery.ObjectType_OBJECT_MATVIEW}
	register((*binder).createView)
	registerVerb(parse.CreateViewIfNotExists, (*binder).createViewIfNotExists)
	registerDDL((*ddlBinder).dropTable, views...)
	registerDDL((*ddlBinder).renameView, views...)
	registerDDL((*ddlBinder).setViewSchema, views...)
}

// relationKinds maps the grammar's object types to the catalog's.
var relationKinds = map[pgquery.ObjectType]catalog.RelationKind{
	pgquery.ObjectType_OBJECT_TABLE:   catalog.KindTable,
	pgquery.ObjectType_OBJECT_VIEW:    catalog.KindView,
	pgquery.ObjectType_OBJECT_MATVIEW: catalog.KindMaterializedView,
}

// CreateView creates or replaces a view.
type CreateView struct {
	View      *catalog.Table // without an id; without a schema if it is temporary
	Replace   bool
	Temporary bool
	// IfNotExists makes the statement do nothing if the name is taken.
	IfNotExists bool
	// Interim, if not nil, must replace the old view first. It is View with the old view's types of decimals.
	Interim *catalog.Table
	// Superseded, if not nil, must run first, in the same transaction.
	Superseded *DropTable
}

func (c *CreateView) substitute(*substitution) (Statement, error) { return c, nil }

// AlterView renames a view or one of its columns, or moves the view to another schema.
type AlterView struct {
	Name     TableName
	Kind     catalog.RelationKind
	IfExists bool
	Action   AlterAction

	origin *binder
}

// OfTable returns the statement as an ALTER TABLE, which also adapts the indexes of a materialized view.
func (a *AlterView) OfTable() *AlterTable {
	return &AlterTable{Name: a.Name, IfExists: a.IfExists, Actions: []AlterAction{a.Action}, origin: a.origin}
}

func (a *AlterView) substitute(*substitution) (Statement, error) { return a, nil }

func (b *binder) createView(stmt *pgquery.ViewStmt) (*CreateView, error) {
	if stmt.WithCheckOption != pgquery.ViewCheckOption_NO_CHECK_OPTION {
		return nil, b.Unsupported(-1, "WITH CHECK OPTION")
	}
	options, err := tabledef.ViewOptions(b.Reporter, stmt.Options, false)
	if err != nil {
		return nil, err
	}
	anyColumns := stmt.Replace && b.Semantics.Has(semantics.ReplaceAnyView)
	v, err := b.defineView(stmt.View, stmt.Aliases, stmt.Query)
	if stmt.Replace {
		v, err = keepingVersion(b, stmt, v, err)
	}
	if err != nil {
		return nil, err
	}
	if stmt.Replace && !anyColumns {
		v = keepingScales(b, stmt, keepingColumns(b, stmt, v))
	}
	v.View.Barrier = slices.Contains(options, AlterAction{Kind: SetBarrier, On: true})
	v.View.Invoker = slices.Contains(options, AlterAction{Kind: SetInvoker, On: true})
	out := &CreateView{View: v, Replace: stmt.Replace, Temporary: v.Schema == ""}
	if anyColumns {
		out.Superseded = supersededView(b, v)
	}
	if out.Replace && !out.Temporary && out.Superseded == nil {
		out.Interim = b.interimView(v)
	}
	return out, nil
}

func (b *binder) createViewIfNotExists() (*CreateView, error) {
	out, err := b.createView(b.Statement().Tree.GetViewStmt())
	if err == nil {
		out.IfNotExists = true
	}
	return out, err
}

// interimView returns the Interim of a view, or nil. pg_dump replaces a view that others depend on with a placeholder,
// which has no sources and plain NUMERIC columns. While a view has dependents, its decimal types may change only if its
// query stays the same.
func (b *binder) interimView(v *catalog.Table) *catalog.Table {
	old := viewNamed(b, v.Schema, v.Name)
	if old == nil {
		return nil
	}
	holdsPlace := func(view *catalog.Table, at int) bool {
		return len(view.View.Sources) == 0 && arrow.TypeEqual(view.Columns[at].Type, catalog.Decimal(catalog.MaxDecimalPrecision, scalar.UnboundedScale))
	}
	interim, differs := *v, false
	interim.Columns = slices.Clone(v.Columns)
	for i := range min(len(v.Columns), len(old.Columns)) {
		was := old.Columns[i].Type
		if arrow.IsDecimal(was.ID()) && arrow.IsDecimal(v.Columns[i].Type.ID()) && holdsPlace(old, i) != holdsPlace(v, i) {
			interim.Columns[i].Type, differs = was, true
		}
	}
	if !differs {
		return nil
	}
	return &interim
}

// defineView returns the descriptor of a new view. A view that reads a temporary relation is temporary too. The view's
// constants do not depend on the time zone of a session that reads it.
func (b *binder) defineView(name *pgquery.RangeVar, aliases []*pgquery.Node, query *pgquery.Node) (*catalog.Table, error) {
	if name.Relpersistence == "u" {
		return nil, b.Unsupported(name.Location, "an unlogged view")
	}
	schema, _, err := b.ddl().newTableSchema(name)
	if err != nil {
		return nil, err
	}
	stmt, names := b.Statement(), syntax.Strings(aliases)
	if stmt.Parameterized {
		return nil, b.ErrorAt(sqlstate.UndefinedParameter, name.Location, "the query of a view cannot have parameters")
	}
	text, offset, recursive := queryText(stmt.Text[stmt.Start:stmt.End])
	session, err := ddltext.DefinitionAt(b.Reporter, stmt.Text, stmt.Start+offset, b.Session)
	if err != nil {
		return nil, b.WithLocation(err, name.Location)
	}
	b.Session, b.Semantics = b.Session.WithSemantics(session.Semantics()), session.Semantics()
	// The first pass reports errors at their place in the statement. The second records
	// the sources at their offsets in the stored text.
	first := b.checker()
	if err := checkStoredQuery(first, foldedIfNeeded(first, query).GetSelectStmt()); err != nil {
		return nil, err
	}
	text = ddltext.NewTimeFixer(b.Ctx, session).Text(first.Notes, text, stmt.Start+offset)
	if recursive {
		text = recursiveViewQuery(name.Relname, names, text)
	}
	text = syntax.Stored(first.Reporter, parse.ForStorage(text))
	second, recorded := b.checker(), &querybind.ViewScope{Defining: true}
	out, err := second.ViewQuery(text, recorded)
	if cause := (*sqlstate.Error)(nil); errors.As(err, &cause) {
		return nil, cause.At(stmt.Position(name.Location))
	}
	switch {
	case err != nil:
		return nil, err
	case len(names) > len(out.Fields):
		return nil, b.ErrorAt(sqlstate.SyntaxError, name.Location, "view %q has %d column names, but its query returns %d columns", name.Relname, len(names), len(out.Fields))
	case recorded.Temporary && schema != "" && name.Schemaname != "":
		return nil, b.ErrorAt(sqlstate.InvalidTableDefinition, name.Location, "a view in schema %q cannot read a temporary table", schema)
	case recorded.Temporary:
		schema = ""
	}
	slices.SortFunc(recorded.Sources, func(a, b catalog.ViewSource) int { return a.Offset - b.Offset })
	v := &catalog.Table{Schema: schema, Name: newRelationName(b, schema, name.Relname), View: &catalog.View{Query: text, Sources: recorded.Sources, Objects: recorded.Objects, Lakes: recorded.Lakes, NumericRules: b.Session.Semantics().Numerics()}}
	for i, c := range querybind.ViewColumns(second.Binder, out, query.GetSelectStmt()) {
		if i < len(names) {
			c.Name = names[i]
		}
		if v.Column(c.Name) >= 0 {
			return nil, b.ErrorAt(sqlstate.DuplicateColumn, name.Location, "column %q of view %q is specified more than once", c.Name, v.Name).
				WithHint("Give the columns different names with AS.")
		}
		if i == MaxColumns {
			return nil, b.ErrorAt(sqlstate.ProgramLimitExceeded, name.Location, "view %q has more than %d columns", v.Name, MaxColumns)
		}
		v.Columns, v.View.Outputs = append(v.Columns, c), append(v.View.Outputs, out.Fields[i].Name)
	}
	querybind.DeclareNumbers(second.Binder, v.Columns, out, v.View.NumericRules)
	setFixedColumns(second, v.Columns, func(fixed *binder) ([]catalog.Column, error) {
		rows, err := fixed.ViewQuery(text, &querybind.ViewScope{Defining: true})
		if err != nil {
			return nil, err
		}
		return querybind.ViewColumns(fixed.Binder, rows, nil), nil
	})
	return v, nil
}

// checker returns a binder for a query that does not run.
func (b *binder) checker() *binder { return b.checkerUnder(b.Session.Semantics()) }

// checkerUnder is checker for a query with semantics of its own.
func (b *binder) checkerUnder(s semantics.Set) *binder {
	c := newBinder(b.Ctx, b.Statement(), b.Session.WithSemantics(s), b.Env.Catalog, nil)
	c.ReadsNoRows = true
	return c
}

// checkStoredQuery binds a query of the statement in the dialect under which it will be stored.
func checkStoredQuery(b *binder, query *pgquery.SelectStmt) error {
	if err := prepareStoredQuery(b, query); err != nil {
		return err
	}
	_, err := b.SelectStmt(spelledQuery(b, query), nil)
	return err
}

// foldedIfNeeded returns a part of the statement with folded names, if a comment has turned the session's spelling off.
func foldedIfNeeded(b *binder, n *pgquery.Node) *pgquery.Node {
	if b.Semantics.Has(semantics.PreserveNames) {
		return n
	}
	return b.Statement().Folded(n)
}

// spelledQuery returns a query of the statement with the names of the binder's dialect, which a comment may have changed.
func spelledQuery(b *binder, query *pgquery.SelectStmt) *pgquery.SelectStmt {
	part := syntax.Spelled(b.Statement().WithTree(&pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: query}}), b.Semantics)
	b.Notes.Needed = b.Notes.Needed.With(semantics.PreserveNames, part.Respelled()) & b.Semantics
	return part.Tree.GetSelectStmt()
}

// recursiveViewQuery is the query that CREATE RECURSIVE VIEW stands for.
func recursiveViewQuery(name string, columns []string, query string) string {
	quoted := make([]string, len(columns))
	for i, c := range columns {
		quoted[i] = ddltext.QuoteIdent(c)
	}
	return fmt.Sprintf("WITH RECURSIVE %[1]s (%[2]s) AS (%[3]s) SELECT %[2]s FROM %[1]s", ddltext.QuoteIdent(name), strings.Join(quoted, ", "), query)
}

func (b *ddlBinder) renameView(stmt *pgquery.RenameStmt) (*AlterView, error) {
	action := AlterAction{Kind: RenameTable, NewName: stmt.Newname}
	if stmt.RenameType == pgquery.ObjectType_OBJECT_COLUMN {
		action.Kind, action.Name = RenameColumn, stmt.Subname
	}
	return b.alterView(stmt.Relation, objectType(stmt), stmt.MissingOk, action)
}

// setViewOptions binds ALTER VIEW with a list of actions.
func (b *ddlBinder) setViewOptions(stmt *pgquery.AlterTableStmt) (*AlterTable, error) {
	out, err := b.alteration(stmt.Relation, stmt.MissingOk)
	if err != nil {
		return nil, err
	}
	for _, n := range stmt.Cmds {
		cmd := n.GetAlterTableCmd()
		reset := cmd.Subtype == pgquery.AlterTableType_AT_ResetRelOptions
		if !reset && cmd.Subtype != pgquery.AlterTableType_AT_SetRelOptions {
			return nil, b.Unsupported(-1, "this form of ALTER VIEW")
		}
		actions, err := tabledef.ViewOptions(b.Reporter, cmd.Def.GetList().GetItems(), reset)
		if err != nil {
			return nil, err
		}
		out.Actions = append(out.Actions, actions...)
	}
	return out, nil
}

func (b *ddlBinder) setViewSchema(stmt *pgquery.AlterObjectSchemaStmt) (*AlterView, error) {
	return b.alterView(stmt.Relation, stmt.ObjectType, stmt.MissingOk, AlterAction{Kind: SetSchema, NewName: stmt.Newschema})
}

func (b *ddlBinder) alterView(r *pgquery.RangeVar, object pgquery.ObjectType, ifExists bool, action AlterAction) (*AlterView, error) {
	return &AlterView{Name: TableName{r.Schemaname, r.Relname}, Kind: relationKinds[object], IfExists: ifExists, Action: action, origin: b.lookup}, b.CheckTableRef(r)
}

// queryText returns what follows AS in a CREATE VIEW, without WITH [NO] DATA and
// surrounding comments. It also returns the offset of that, and whether the view is RECURSIVE.
func queryText(statement string) (query string, offset int, recursive bool) {
	var tokens []sqllex.Token
	lexer := sqllex.New(statement)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		tokens = append(tokens, t)
	}
	is := func(at int, word string) bool { return strings.EqualFold(tokens[at].Text, word) }
	as, end := 1, len(tokens)
	for ; !is(as, "as") || is(as-1, "."); as++ {
		recursive = recursive || is(as, "recursive") && is(as+1, "view")
	}
	switch {
	case is(end-1, "data") && is(end-2, "with"):
		end -= 2
	case is(end-1, "data") && is(end-2, "no") && is(end-3, "with"):
		end -= 3
	}
	return statement[tokens[as+1].Start:tokens[end-1].End()], tokens[as+1].Start, recursive
}

// Rebind binds a stored query to the types that its sources have in a catalog, and updates its Objects. The
// query is the body of function, or else that of relation or of one of its policies. Rebind returns the columns of a view.
func Rebind(ctx context.Context, tables Catalog, query *catalog.View, relation *catalog.Table, function *catalog.Object) ([]catalog.Column, error) {
	b := newBinder(ctx, &parse.Statement{}, Session{}, tables, nil)
	b.ReadsNoRows = true
	columns, err := querybind.Rebind(b.Binder, query, relation, function)
	setFixedColumns(b, columns, func(fixed *binder) ([]catalog.Column, error) {
		return querybind.Rebind(fixed.Binder, new(*query), relation, function)
	})
	return columns, err
}
