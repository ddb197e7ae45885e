package bind

import (
	"errors"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/internal/schema/tableoption"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	policies := func(b *binder) policyBinder { return policyBinder{b} }
	registerOn(policies, policyBinder.create)
	registerOn(policies, policyBinder.alter)
	registerOn(policies, policyBinder.rename, pgquery.ObjectType_OBJECT_POLICY)
	registerOn(policies, policyBinder.drop, pgquery.ObjectType_OBJECT_POLICY)
	registerOn(policies, policyBinder.setComment, pgquery.ObjectType_OBJECT_POLICY)
}

// policyBinder binds the statements on policies. Each is an AlterTable with one action.
type policyBinder struct{ b *binder }

func (p policyBinder) create(stmt *pgquery.CreatePolicyStmt) (*AlterTable, error) {
	policy := &catalog.Policy{Name: stmt.PolicyName, Restrictive: !stmt.Permissive}
	if stmt.CmdName != "all" {
		policy.Command = privilege.Named(stmt.CmdName)
	}
	return p.define(CreatePolicy, stmt.Table, policy, stmt.Roles, stmt.Qual, stmt.WithCheck)
}

func (p policyBinder) alter(stmt *pgquery.AlterPolicyStmt) (*AlterTable, error) {
	return p.define(AlterPolicy, stmt.Table, &catalog.Policy{Name: stmt.PolicyName}, stmt.Roles, stmt.Qual, stmt.WithCheck)
}

func (p policyBinder) rename(stmt *pgquery.RenameStmt) (*AlterTable, error) {
	return p.change(stmt.Relation, stmt.MissingOk, AlterAction{Kind: RenamePolicy, Name: stmt.Subname, NewName: stmt.Newname})
}

func (p policyBinder) drop(stmt *pgquery.DropStmt) (*AlterTable, error) {
	return p.changeNamed(stmt.Objects[0], AlterAction{Kind: DropPolicy, Quiet: stmt.MissingOk})
}

func (p policyBinder) setComment(stmt *pgquery.CommentStmt) (*AlterTable, error) {
	return p.changeNamed(stmt.Object, AlterAction{Kind: CommentPolicy, Policy: &catalog.Policy{Comment: stmt.Comment}})
}

// changeNamed is change for a list that has the name of a table and then that of its policy.
func (p policyBinder) changeNamed(list *pgquery.Node, action AlterAction) (*AlterTable, error) {
	parts := syntax.Strings(list.GetList().GetItems())
	table, err := NameOf(parts[:len(parts)-1])
	if err != nil {
		return nil, err
	}
	action.Name = parts[len(parts)-1]
	return &AlterTable{Name: table, IfExists: action.Quiet, Actions: []AlterAction{action}, origin: p.b}, nil
}

func (p policyBinder) change(table *pgquery.RangeVar, ifExists bool, action AlterAction) (*AlterTable, error) {
	out, err := p.b.ddl().alteration(table, ifExists)
	if err == nil {
		out.Actions = []AlterAction{action}
	}
	return out, err
}

// define binds the clauses that CREATE POLICY and ALTER POLICY share.
func (p policyBinder) define(kind AlterKind, table *pgquery.RangeVar, policy *catalog.Policy, roles []*pgquery.Node, using, check *pgquery.Node) (*AlterTable, error) {
	b := p.b
	t, err := b.Resolver.Table(table)
	switch {
	case err != nil:
		return nil, err
	case t.System || t.View != nil:
		return nil, b.ErrorAt(sqlstate.WrongObjectType, table.Location, "%s is not a table", t.QualifiedName()).
			WithHint("Only the tables that users create have policies.")
	case b.Statement().Parameterized:
		return nil, b.ErrorAt(sqlstate.UndefinedParameter, table.Location, "the condition of a policy cannot have parameters")
	}
	policy.Roles = b.roles().roleNames(roles)
	policy.Using, err = p.condition(t, table, "using", using)
	if err != nil {
		return nil, err
	}
	policy.Check, err = p.condition(t, table, "check", check)
	if err != nil {
		return nil, err
	}
	return p.change(table, false, AlterAction{Kind: kind, Name: policy.Name, Policy: policy})
}

// condition returns the stored form of the clause that follows a keyword, or nil if n is nil.
func (p policyBinder) condition(t *catalog.Table, table *pgquery.RangeVar, keyword string, n *pgquery.Node) (*catalog.View, error) {
	if n == nil {
		return nil, nil
	}
	b, stmt := p.b, p.b.Statement()
	text, offset := clauseText(stmt.Text[stmt.Start:stmt.End], keyword)
	session, err := ddltext.DefinitionAt(b.Reporter, stmt.Text, stmt.Start+offset, b.Session)
	if err != nil {
		return nil, b.WithLocation(err, table.Location)
	}
	// The first pass reports errors at their place in the statement. The second records the
	// sources at their offsets in the stored text.
	first := b.checkerUnder(session.Semantics())
	query := &pgquery.SelectStmt{
		FromClause: []*pgquery.Node{{Node: &pgquery.Node_RangeVar{RangeVar: table}}}, WhereClause: foldedIfNeeded(first, n),
		Op: pgquery.SetOperation_SETOP_NONE, LimitOption: pgquery.LimitOption_LIMIT_OPTION_DEFAULT,
	}
	if err := checkStoredQuery(first, query); err != nil {
		return nil, err
	}
	text = syntax.Stored(first.Reporter, ddltext.ConditionQuery(t, ddltext.NewTimeFixer(b.Ctx, session).Text(first.Notes, text, stmt.Start+offset)))
	text = parse.ForStorage(text)
	recorded := &querybind.ViewScope{Defining: true, Policy: true}
	_, err = b.checkerUnder(session.Semantics()).ViewQuery(text, recorded)
	if cause, ok := errors.AsType[*sqlstate.Error](err); ok {
		return nil, cause.At(stmt.Position(table.Location))
	} else if err != nil {
		return nil, err
	}
	slices.SortFunc(recorded.Sources, func(a, b catalog.ViewSource) int { return a.Offset - b.Offset })
	return &catalog.View{
		Query: text, Sources: recorded.Sources, Objects: recorded.Objects, Lakes: recorded.Lakes, NumericRules: session.Semantics().Numerics(),
		RowColumns: slices.Compact(slices.Sorted(slices.Values(recorded.RowColumns))),
	}, nil
}

// clauseText returns what stands in the outer parentheses after a keyword, without surrounding comments, and its offset.
func clauseText(statement, keyword string) (text string, offset int) {
	var before sqllex.Token
	depth, inside, end := 0, false, 0
	lexer := sqllex.New(statement)
	for t := lexer.Next(); t.Kind != sqllex.EOF; before, t = t, lexer.Next() {
		if t.Text == ")" {
			if depth--; depth == 0 && inside {
				break
			}
		}
		if inside {
			if end == 0 {
				offset = t.Start
			}
			end = t.End()
		}
		if t.Text == "(" {
			depth++
			inside = inside || depth == 1 && strings.EqualFold(before.Text, keyword)
		}
	}
	return statement[offset:end], offset
}

// FormatRowSecurity returns the statements that give a table its policies, and that enable them. Each
// follows a semicolon, as after CREATE TABLE. relation and object find what the conditions name.
func FormatRowSecurity(t *catalog.Table, relation func(catalog.TableID) *catalog.Table, object func(catalog.ObjectID) *catalog.Object) string {
	return strings.Join(append([]string{""}, ddltext.FormatRowSecurity(t, relation, object)...), ";\n")
}

// ViewOptions lists the options of a view that are set.
func ViewOptions(v *catalog.Table) []TableOption { return tableoption.OfPlainView(v) }
