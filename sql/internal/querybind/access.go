package querybind

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
	"skein/sqlstate"
)

// AccessCatalog is a Catalog that enforces privileges.
type AccessCatalog interface {
	// Require fails unless the session's role has privileges on a relation, or on files if
	// t is nil. If view is not nil, its owner must have them instead.
	Require(t *catalog.Table, wanted privilege.Set, view *catalog.Table) error
	// Denials lists the pairs of a role and an object for which the answer is no.
	Denials(ctx context.Context, q PrivilegeQuestion) ([][2]any, error)
}

// PrivilegeQuestion is a call of a function such as has_table_privilege.
type PrivilegeQuestion struct {
	Kind privilege.Kind
	// Args are the role and the object, each a name, an oid, or nil for all.
	Args [2]any
	// ByOID says which of the two the answer must give as an oid. Names have no quotes there.
	ByOID [2]bool
	// Privileges is a list of which one must be held, or nil if all must be.
	Privileges *string
}

// Require checks privileges on a relation, or on files if t is nil. A view reads with those of
// its owner. EXPLAIN shows statistics of the tables beneath a view, so it does not.
func (b *Binder) Require(t *catalog.Table, wanted privilege.Set, location int32) error {
	access, ok := b.Tables.(AccessCatalog)
	if !ok || wanted == 0 {
		return nil
	}
	if view := b.Scalar.view; view != nil && view.View != nil {
		if err := access.Require(t, wanted, view.View); err != nil || !b.Explaining {
			return b.WithLocation(err, location)
		}
	}
	return b.WithLocation(access.Require(t, wanted, nil), location)
}

// RequireTarget checks privileges on the table that a statement changes. It adds SELECT if one
// of the clauses may name a column of that table.
func (b *Binder) RequireTarget(t *catalog.Table, r *pgquery.RangeVar, wanted privilege.Set, clauses ...*pgquery.Node) error {
	names := []string{t.Name, t.Schema, TempSchema, r.Alias.GetAliasname()}
	for i := range t.Columns {
		names = append(names, t.Columns[i].Name)
	}
	for _, clause := range clauses {
		if clause == nil {
			continue
		}
		if _, all := isStar(clause.GetResTarget().GetVal()); all {
			wanted |= privilege.Select
		}
		for _, ref := range parse.FindAll[*pgquery.ColumnRef](clause) {
			first := ref.Fields[0].GetString_()
			if first != nil && slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, first.Sval) }) {
				wanted |= privilege.Select
			}
		}
	}
	return b.Require(t, wanted, r.Location)
}

// privilegeFuncs maps the functions that ask about privileges to the kind of their object.
var privilegeFuncs = map[string]privilege.Kind{
	"has_table_privilege": privilege.Table, "has_column_privilege": privilege.Table, "has_any_column_privilege": privilege.Table,
	"has_sequence_privilege": privilege.Sequence, "has_schema_privilege": privilege.Schema,
	"has_database_privilege": privilege.Database, "pg_has_role": privilege.Role,
}

// privilegeCall binds one of privilegeFuncs. The denials become constants, because a plan lasts
// for one metadata version.
func (b *ExprBinder) privilegeCall(name string, f *pgquery.FuncCall, c *ExprContext) (_ planner.Expr, err error) {
	nodes := slices.Clone(f.Args)
	if n := len(nodes); name == "has_column_privilege" && n > 1 { // Columns have no privileges of their own.
		nodes = slices.Delete(nodes, n-2, n-1)
	}
	if len(nodes) != 2 && len(nodes) != 3 {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s with %d arguments does not exist", name, len(f.Args))
	}
	if nodes[len(nodes)-2], err = b.withOID(nodes[len(nodes)-2]); err != nil {
		return nil, err
	}
	args, err := b.exprs(nodes, c)
	if err != nil {
		return nil, err
	}
	if len(args) == 2 {
		args = slices.Insert(args, 0, planner.Expr(&planner.Literal{Value: cmp.Or(b.session.User, userName), DataType: catalog.Text}))
	}
	var constants [3]any
	q := PrivilegeQuestion{Kind: privilegeFuncs[name]}
	for i := range args {
		dt := catalog.Text
		if i < 2 && arrow.IsInteger(args[i].Type().ID()) {
			dt, q.ByOID[i] = catalog.BigInt, true
		} else if !typecheck.IsUntyped(args[i]) && args[i].Type().ID() != arrow.STRING {
			return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s takes names or oids, and then the privileges as text", name)
		}
		if args[i], err = b.types.Convert(args[i], dt); err == nil {
			args[i], err = b.build.Fold(args[i])
		}
		if err != nil {
			return nil, err
		}
		if l, ok := args[i].(*planner.Literal); ok && l.Value == nil {
			return b.At(&planner.Literal{DataType: catalog.Boolean}, f.Location), nil
		} else if ok {
			constants[i] = l.Value
		}
	}
	if text, ok := constants[2].(string); ok {
		q.Privileges = &text
	}
	q.Args = [2]any(constants[:2])
	var denials [][2]any
	if b.access != nil {
		if denials, err = b.access.Denials(b.Ctx, q); err != nil {
			return nil, b.WithLocation(err, f.Location)
		}
	}
	switch {
	case len(denials) > 0 && q.Privileges == nil:
		return nil, b.Unsupported(f.Location, "%s of a computed privilege", name).WithHint("Write the privilege as a constant.")
	case len(denials) == 0 || q.Args[0] != nil && q.Args[1] != nil:
		return b.At(planner.BoolLiteral(len(denials) == 0), f.Location), nil
	}
	return b.unlessDenied(q, denials, args[:2], f.Location)
}

// unlessDenied returns whether the computed ones of a role and an object match none of the denials.
func (b *ExprBinder) unlessDenied(q PrivilegeQuestion, denials [][2]any, args []planner.Expr, location int32) (_ planner.Expr, err error) {
	text := func(s string) planner.Expr { return &planner.Literal{Value: s, DataType: catalog.Text} }
	shared := let{b: b}
	for i := range args {
		if !q.ByOID[i] {
			if args[i], err = b.types.Call("replace", []planner.Expr{args[i], text(`"`), text("")}, location); err != nil {
				return nil, err
			}
		}
		args[i] = shared.share(args[i], len(denials))
	}
	out := &planner.Case{DataType: catalog.Boolean, Else: planner.BoolLiteral(true)}
	for _, denial := range denials {
		var conds []planner.Expr
		for i, arg := range args {
			if q.Args[i] != nil {
				continue
			}
			cond, err := b.types.Compare("=", arg, &planner.Literal{Value: denial[i], DataType: arg.Type()}, location)
			if err != nil {
				return nil, err
			}
			conds = append(conds, cond)
		}
		out.Whens = append(out.Whens, planner.When{Cond: b.build.Combine("and", conds, location), Then: planner.BoolLiteral(false)})
	}
	return shared.around(b.At(out, location)), b.step(len(denials))
}
