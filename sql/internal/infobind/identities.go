package infobind

import (
	"context"
	"fmt"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/exec/scalar/seqfn"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// addressFuncs are the functions that take the address of one object, with the number of their arguments.
var addressFuncs = map[string]int{"pg_identify_object": 3, "pg_describe_object": 3, "pg_sequence_last_value": 1}

// addressCall binds one of addressFuncs.
func addressCall(b *Binder, name string, f *pgquery.FuncCall) (planner.Expr, error) {
	if len(f.Args) != addressFuncs[name] {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s with %d arguments does not exist", name, len(f.Args))
	}
	b.NoteNewForm() // A user's function of such a name may be older than this one.
	if err := b.OnlyFields(f, "funcname", "args"); err != nil {
		return nil, err
	}
	if name == "pg_sequence_last_value" {
		return sequencePosition(b, f)
	}
	found, err := findIdentity(b, f)
	if err != nil {
		return nil, err
	}
	names := []string{"type", "schema", "name", "identity"}
	if name == "pg_describe_object" {
		return b.At(identityField(found, len(names)), f.Location), nil
	}
	shared, fields := b.types.Let(), make([]planner.Expr, len(names))
	found = shared.Share(found, len(names)+1)
	for i := range fields {
		fields[i] = identityField(found, i)
	}
	record, err := b.types.Struct(fields, names, f.Location)
	if err != nil {
		return nil, err
	}
	known, err := b.types.Operators.Compare("<>", found, textLiteral(""), f.Location)
	if err != nil {
		return nil, err
	}
	orNull := &planner.Case{Whens: []planner.When{{Cond: known, Then: record}}, Else: &planner.Literal{DataType: record.Type()}, DataType: record.Type()}
	return shared.Around(b.At(orNull, f.Location)), nil
}

// sequencePosition binds pg_sequence_last_value.
func sequencePosition(b *Binder, f *pgquery.FuncCall) (planner.Expr, error) {
	if _, asOwner := bindenv.OwnerIn(b.ctx); asOwner { // The call would have the privileges of whoever refreshes the view.
		return nil, b.Unsupported(f.Location, "pg_sequence_last_value in a materialized view").WithHint("Read last_value from pg_sequences.")
	}
	key, err := b.keyOf(reference{objectfn.Relation, f.Args[0], true, f.Location})
	if err != nil {
		return nil, err
	}
	name, err := b.lookUp(key, objectsOf(objectfn.Relation, "qualified name", true, func(d *objectfn.Directory) {
		d.Required, d.KeepsOIDs = true, true
		for i, o := range d.Objects {
			d.Objects[i].Value = sqllex.QuoteName(o.Names[0][0]) + "." + sqllex.QuoteName(o.Names[0][1])
		}
	}), f.Location)
	if err != nil {
		return nil, err
	}
	return b.types.CallInternal(seqfn.Position, []planner.Expr{name}, f.Location)
}

// joinFields makes one value of a directory from the texts of an identity.
func joinFields(texts ...string) string {
	for i, text := range texts {
		texts[i] = strings.ReplaceAll(strings.ReplaceAll(text, "%", "%25"), "|", "%7C")
	}
	return strings.Join(texts, "|")
}

// identityField reads a text from the result of joinFields.
func identityField(identity planner.Expr, at int) planner.Expr {
	call := func(name string, args ...planner.Expr) planner.Expr {
		return &planner.Call{Func: name, Args: args, DataType: catalog.Text, Null: true}
	}
	field := call("split_part", identity, textLiteral("|"), typecheck.IntegerLiteral(at+1))
	field = call("replace", call("replace", field, textLiteral("%7C"), textLiteral("|")), textLiteral("%25"), textLiteral("%"))
	return call("nullif", field, textLiteral(""))
}

// findIdentity looks up the object whose class, OID and column are the arguments of a call.
func findIdentity(b *Binder, f *pgquery.FuncCall) (planner.Expr, error) {
	if b.env.Info.Identities == nil {
		return nil, b.Unsupported(f.Location, "a lookup in the catalog from this expression")
	}
	args, err := b.operands.Exprs([]*pgquery.Node{asOID(f.Args[0]), asOID(f.Args[1]), f.Args[2]})
	if err != nil {
		return nil, err
	}
	key := textLiteral(`"`)
	for i, after := range []string{`"."`, `"."`, `"`} {
		number, err := b.types.Convert(args[i], catalog.BigInt)
		for _, part := range []planner.Expr{&planner.Cast{Arg: number, DataType: catalog.Text}, typecheck.UntypedString(after)} {
			if err == nil {
				key, err = b.types.Operators.Concatenate(key, part, f.Location)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	shared := b.types.Let()
	key = shared.Share(key, 2)
	ofClass, err := b.types.Call("split_part", []planner.Expr{key, textLiteral("."), typecheck.IntegerLiteral(1)}, f.Location)
	if err != nil {
		return nil, err
	}
	found := []planner.Expr{key, ofClass}
	for i := range found {
		found[i], err = b.lookUp(found[i], identityListing, f.Location)
		if err != nil {
			return nil, err
		}
	}
	return shared.Around(&planner.Call{Func: "coalesce", Args: found, DataType: catalog.Text, Null: true}), nil
}

// identityListing names an object by the three parts of its address, and one that does not exist by its class alone.
var identityListing = listing{
	subject: "identities",
	asked: func(addresses *objectfn.Keys) *objectfn.Keys {
		oids := new(objectfn.Keys)
		for _, parts := range addresses.Names {
			if len(parts) > 1 {
				oids.Add("", parts[1])
			}
		}
		return oids
	},
	list: func(_ context.Context, env *bindenv.Env) (d objectfn.Directory, _ error) {
		all, err := env.Info.Identities.Identities()
		for _, o := range all {
			address := strings.Fields(fmt.Sprint(o.Class, o.OID, o.Column))
			if o.OID == 0 {
				address = address[:1]
			}
			value := joinFields(o.Type, o.Schema, o.Name, o.Identity, o.Description)
			d.Objects = append(d.Objects, objectfn.Object{Names: [][]string{address}, Value: value})
		}
		return d, err
	},
}
