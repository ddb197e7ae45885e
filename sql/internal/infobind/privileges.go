package infobind

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// privilegeFuncs maps the functions that ask about privileges to the kind of their object.
var privilegeFuncs = map[string]privilege.Kind{
	"has_table_privilege": privilege.Table, "has_column_privilege": privilege.Table, "has_any_column_privilege": privilege.Table,
	"has_sequence_privilege": privilege.Sequence, "has_schema_privilege": privilege.Schema,
	"has_database_privilege": privilege.Database, "pg_has_role": privilege.Role, "has_function_privilege": privilege.Function,
}

// privilegeCall binds one of privilegeFuncs. The denials become constants, because a plan lasts
// for one metadata version.
func (b *Binder) privilegeCall(name string, f *pgquery.FuncCall) (_ planner.Expr, err error) {
	nodes := slices.Clone(f.Args)
	var column *pgquery.Node
	if n := len(nodes); name == "has_column_privilege" && n > 1 {
		column = nodes[n-2]
		nodes = slices.Delete(nodes, n-2, n-1)
	}
	if len(nodes) != 2 && len(nodes) != 3 {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s with %d arguments does not exist", name, len(f.Args))
	}
	if text := nodes[len(nodes)-2].GetAConst().GetSval(); text != nil && privilegeFuncs[name] == privilege.Function {
		nodes[len(nodes)-2], err = b.signatureOID(text.Sval, f.Location)
		if err != nil {
			return nil, err
		}
	}
	nodes[len(nodes)-2], err = b.withOID(nodes[len(nodes)-2])
	if err != nil {
		return nil, err
	}
	implied := len(nodes) == 2 // the role is omitted
	if column != nil {
		nodes = append(nodes, column)
	}
	args, err := b.operands.Exprs(nodes)
	if err != nil {
		return nil, err
	}
	if implied {
		args = slices.Insert(args, 0, planner.Expr(&planner.Literal{Value: cmp.Or(b.caller.User, userName), DataType: catalog.Text}))
	}
	var constants [4]any // the role, the object, the privileges and the column
	q := bindenv.PrivilegeQuestion{Kind: privilegeFuncs[name], AnyColumn: name == "has_any_column_privilege"}
	q.OnColumns = q.AnyColumn || column != nil
	for i := range args {
		dt := catalog.Text
		if i < 2 && arrow.IsInteger(args[i].Type().ID()) {
			dt, q.ByOID[i] = catalog.BigInt, true
		} else if i == 3 && arrow.IsInteger(args[i].Type().ID()) {
			dt, q.ByNumber = catalog.BigInt, true
		} else if !typecheck.IsUntyped(args[i]) && args[i].Type().ID() != arrow.STRING {
			return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s takes names or oids, and then the privileges as text", name)
		}
		args[i], err = b.types.Convert(args[i], dt)
		if err == nil {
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
	if q.Kind == privilege.Function && !q.ByOID[1] {
		return nil, b.Unsupported(f.Location, "%s of a computed signature", name).WithHint("Pass the oid.")
	}
	if text, ok := constants[2].(string); ok {
		q.Privileges = &text
	}
	q.Args, q.Column = [2]any(constants[:2]), constants[3]
	onlyObject := constants[0] != nil && constants[1] == nil && !slices.Contains(constants[2:len(args)], nil)
	if onlyObject && looksUpRelations(b, q.Kind, q.ByOID[1]) {
		return b.heldOn(q, args[1], f.Location)
	}
	var denials [][2]any
	if b.env.Access.Privileges != nil {
		if denials, err = b.env.Access.Privileges.Denials(b.ctx, q); q.ByNumber && sqlstate.CodeOf(err) == sqlstate.UndefinedColumn {
			return b.At(&planner.Literal{DataType: catalog.Boolean}, f.Location), nil
		} else if err != nil {
			return nil, b.WithLocation(err, f.Location)
		}
	}
	switch {
	case len(denials) > 0 && q.Privileges == nil:
		return nil, b.Unsupported(f.Location, "%s of a computed privilege", name).WithHint("Write the privilege as a constant.")
	case b.env.Access.Privileges == nil || !slices.Contains(constants[:len(args)], nil):
		return b.At(planner.BoolLiteral(len(denials) == 0), f.Location), nil
	}
	return b.unlessDenied(q, denials, args, f.Location)
}

// looksUpRelations reports whether an argument is the oid of a relation, for which the catalog can answer on demand.
func looksUpRelations(b *Binder, kind privilege.Kind, byOID bool) bool {
	return byOID && (kind == privilege.Table || kind == privilege.Sequence) && b.env.Access.Privileges != nil && b.looksUp()
}

// objectsIn returns a function that lists the oids of the objects in the answer to a question.
func objectsIn(q bindenv.PrivilegeQuestion) func(context.Context, *bindenv.Env) ([]int64, error) {
	return func(ctx context.Context, env *bindenv.Env) (oids []int64, _ error) {
		pairs, err := env.Access.Privileges.Denials(ctx, q)
		for _, pair := range pairs {
			oids = append(oids, pair[1].(int64))
		}
		return oids, err
	}
}

// heldOn is unlessDenied for a question whose only computed argument is the oid of a relation.
func (b *Binder) heldOn(q bindenv.PrivilegeQuestion, oid planner.Expr, location int32) (planner.Expr, error) {
	probe := q // An unknown role or privilege is an error even without rows.
	probe.Args[1] = int64(0)
	if _, err := b.env.Access.Privileges.Denials(b.ctx, probe); err != nil {
		return nil, b.WithLocation(err, location)
	}
	shared := b.types.Let()
	oid = shared.Share(oid, 2)
	known, err := b.exists(q.Kind, oid, true, false, location)
	if err != nil {
		return nil, err
	}
	subject := fmt.Sprintf("%s denials of %q to %#v", q.Kind, *q.Privileges, q.Args[0])
	if q.OnColumns {
		subject += fmt.Sprintf(" on column %#v", q.Column)
	}
	denied, err := among(b, oid, subject, objectsIn(q), location)
	if err != nil {
		return nil, err
	}
	held := &planner.Call{Func: "not", Args: []planner.Expr{denied}, DataType: catalog.Boolean, Null: denied.Nullable()}
	answer := &planner.Case{DataType: catalog.Boolean, Whens: []planner.When{{Cond: known, Then: held}}, Else: &planner.Literal{DataType: catalog.Boolean}}
	return shared.Around(b.At(answer, location)), nil
}

// exists returns whether a computed argument names an object of a kind. It is NULL for NULL.
// PUBLIC counts as a role only if it is the holder of the privileges.
func (b *Binder) exists(kind privilege.Kind, arg planner.Expr, byOID, holder bool, location int32) (planner.Expr, error) {
	q := bindenv.PrivilegeQuestion{Kind: kind, ByOID: [2]bool{false, byOID}, Existing: true}
	if looksUpRelations(b, kind, byOID) {
		return among(b, arg, "each "+string(kind), objectsIn(q), location)
	}
	known, err := b.env.Access.Privileges.Denials(b.ctx, q)
	in := &planner.InList{Arg: arg}
	for _, pair := range known {
		if holder || kind != privilege.Role || pair[1] != privilege.Public {
			in.List = append(in.List, &planner.Literal{Value: pair[1], DataType: arg.Type()})
		}
	}
	return in, err
}

// unlessDenied returns an expression that is true if the non-constant arguments among role, object and column match
// none of the denials. It is NULL if one of them is NULL or names nothing. An error would quote the value, which may
// come from a hidden row.
func (b *Binder) unlessDenied(q bindenv.PrivilegeQuestion, denials [][2]any, args []planner.Expr, location int32) (_ planner.Expr, err error) {
	shared := b.types.Let()
	kinds := [2]privilege.Kind{privilege.Role, q.Kind}
	var valid []planner.Expr
	for i := range args {
		if _, constant := args[i].(*planner.Literal); constant {
			continue
		}
		if i < 2 && !q.ByOID[i] && kinds[i] != privilege.Role {
			args[i], err = b.types.Call("replace", []planner.Expr{args[i], textLiteral(`"`), textLiteral("")}, location)
			if err != nil {
				return nil, err
			}
		}
		args[i] = shared.Share(args[i], len(denials)+1)
		var cond planner.Expr = &planner.Call{Func: "is not null", Args: []planner.Expr{args[i]}, DataType: catalog.Boolean}
		if i < 2 && kinds[i] != privilege.Function { // The catalog does not list the built-in functions.
			if cond, err = b.exists(kinds[i], args[i], q.ByOID[i], i == 0, location); err != nil {
				return nil, err
			}
		}
		valid = append(valid, cond)
	}
	args = slices.Delete(args, 2, 3)
	out := &planner.Case{DataType: catalog.Boolean, Else: planner.BoolLiteral(true)}
	for _, denial := range denials {
		var conds []planner.Expr
		values := denial[:]
		if column, ok := denial[1].([2]any); ok {
			values = []any{denial[0], column[0], column[1]}
		}
		for i, value := range values {
			if i < 2 && q.Args[i] != nil {
				continue
			}
			cond, err := b.types.Operators.Compare("=", args[i], &planner.Literal{Value: value, DataType: args[i].Type()}, location)
			if err != nil {
				return nil, err
			}
			conds = append(conds, cond)
		}
		if len(conds) == 0 { // Only a column is computed, and all are denied.
			conds = append(conds, planner.BoolLiteral(true))
		}
		out.Whens = append(out.Whens, planner.When{Cond: b.build.Combine("and", conds, location), Then: planner.BoolLiteral(false)})
	}
	answer := planner.Expr(out)
	if len(denials) == 0 {
		answer = out.Else
	}
	known := &planner.Case{
		DataType: catalog.Boolean, Whens: []planner.When{{Cond: b.build.Combine("and", valid, location), Then: answer}}, Else: &planner.Literal{DataType: catalog.Boolean},
	}
	return shared.Around(b.At(known, location)), b.operands.Step(len(denials))
}

const rowSecurityActive = "row_security_active"

// rowSecurityCall binds row_security_active, which takes the name or the oid of a table.
func (b *Binder) rowSecurityCall(f *pgquery.FuncCall) (planner.Expr, error) {
	oids := "-1" // The list must not be empty.
	if b.env.Access.Privileges != nil {
		restricted, err := b.env.Access.Privileges.Denials(b.ctx, bindenv.PrivilegeQuestion{RowSecurity: true})
		if err != nil {
			return nil, b.WithLocation(err, f.Location)
		}
		for _, denial := range restricted {
			oids += fmt.Sprint(", ", denial[1])
		}
	}
	return b.formulaCall(rowSecurityActive, formula{1, always("$1::regclass::oid::bigint IN (" + oids + ")")}, f)
}
