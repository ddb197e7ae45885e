package infobind

import (
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// A reference is a cast to a type such as regclass, or a call such as to_regclass. Flight's catalog lacks
// these types. There, a reference is the object's oid where the syntax around it asks for one, and otherwise its name.

var referenceTypes = map[string]objectfn.Class{
	"regclass": objectfn.Relation, "regtype": objectfn.Type, "regproc": objectfn.Function, "regnamespace": objectfn.Schema, "regrole": objectfn.Role,
}

type reference struct {
	class    objectfn.Class // "" if the expression is no reference
	arg      *pgquery.Node
	required bool
	location int32
}

// builtinName returns a name without pg_catalog, or "" if it has another schema.
func builtinName(name []*pgquery.Node) string {
	if parts := syntax.Strings(name); len(parts) == 1 || len(parts) == 2 && parts[0] == "pg_catalog" {
		return parts[len(parts)-1]
	}
	return ""
}

// castTarget is the builtinName of the type of a cast, which may be nil.
func castTarget(cast *pgquery.TypeCast) string {
	if len(cast.GetTypeName().GetArrayBounds()) > 0 {
		return ""
	}
	return builtinName(cast.GetTypeName().GetNames())
}

// classFoundBy returns the class of a function such as to_regclass, and otherwise "".
func classFoundBy(function string) objectfn.Class {
	if name, ok := strings.CutPrefix(function, "to_"); ok {
		return referenceTypes[name]
	}
	return ""
}

func referenceOf(n *pgquery.Node) reference {
	if f := n.GetFuncCall(); len(f.GetArgs()) == 1 {
		return reference{classFoundBy(builtinName(f.Funcname)), f.Args[0], false, f.Location}
	}
	cast := n.GetTypeCast()
	return reference{referenceTypes[castTarget(cast)], cast.GetArg(), true, cast.GetLocation()}
}

// asOID casts a reference to its oid. It returns other nodes as they are.
func asOID(n *pgquery.Node) *pgquery.Node {
	r := referenceOf(n)
	if r.class == "" {
		return n
	}
	oid := &pgquery.TypeName{Names: []*pgquery.Node{pgquery.MakeStrNode("oid")}, Location: r.location}
	return &pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: &pgquery.TypeCast{Arg: n, TypeName: oid, Location: r.location}}}
}

// ReferenceCast binds a cast to a reference type, or a cast of a reference to a number. It returns nil for other casts.
func (b *Binder) ReferenceCast(cast *pgquery.TypeCast) (planner.Expr, error) {
	if b.caller.PostgresCatalog {
		return nil, nil
	}
	target := castTarget(cast)
	if class := referenceTypes[target]; class != "" {
		return b.find(reference{class, cast.Arg, true, cast.Location}, "name", true, nil)
	}
	r, number := referenceOf(cast.Arg), catalog.BigInt
	if target == "int4" {
		number = catalog.Integer
	}
	if r.class == "" || target != "oid" && target != "int8" && target != "int4" {
		return nil, nil
	}
	digits, err := b.find(r, "oid", r.required, sameOID)
	if err != nil {
		return nil, err
	}
	return b.At(&planner.Cast{Arg: digits, DataType: number}, r.location), nil
}

// referenceCall binds to_regclass and similar functions.
func (b *Binder) referenceCall(name string, f *pgquery.FuncCall) (planner.Expr, error) {
	if err := b.plainCall(name, f, 1); err != nil {
		return nil, err
	}
	r := reference{classFoundBy(name), f.Args[0], false, f.Location}
	if !b.caller.PostgresCatalog {
		return b.find(r, "name", false, nil)
	}
	key, err := b.keyOf(r)
	if err != nil {
		return nil, err
	}
	return b.identifier(key, pgtypes.Alias(strings.TrimPrefix(name, "to_")), false, f.Location)
}

// plainCall checks that a call has between 1 and most arguments, and no clause such as FILTER or OVER.
func (b *Binder) plainCall(name string, f *pgquery.FuncCall, most int) error {
	if len(f.Args) == 0 || len(f.Args) > most {
		return b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s with %d arguments does not exist", name, len(f.Args))
	}
	return b.OnlyFields(f, "funcname", "args")
}

func (b *Binder) directories(location int32) (bindenv.DirectoryCatalog, error) {
	if c := b.env.Info.Directory; c != nil {
		return c, nil
	}
	return nil, b.Unsupported(location, "a lookup in the catalog from this expression")
}

// find returns the name of the referenced object. If number is set, it returns the digits of that number
// instead, or NULL for a negative one. subject names the result.
func (b *Binder) find(r reference, subject string, keepsOIDs bool, number func(oid int64) int64) (planner.Expr, error) {
	key, err := b.keyOf(r)
	if err != nil {
		return nil, err
	}
	return b.lookUp(key, numbered(r.class, subject, r.required, keepsOIDs, number), r.location)
}

// numbered returns the listing in which find looks.
func numbered(class objectfn.Class, subject string, required, keepsOIDs bool, number func(oid int64) int64) listing {
	if !required {
		subject += " or null"
	}
	return objectsOf(class, subject, true, func(d *objectfn.Directory) {
		d.Required, d.KeepsOIDs = required, keepsOIDs
		for i := 0; number != nil && i < len(d.Objects); i++ {
			o := &d.Objects[i]
			o.Value = ""
			if number(o.OID) >= 0 {
				o.Value = strconv.FormatInt(number(o.OID), 10)
			}
		}
	})
}

func sameOID(oid int64) int64 { return oid }

// keyOf binds the name or the oid in a reference, as text.
func (b *Binder) keyOf(r reference) (planner.Expr, error) {
	if name := r.arg.GetAConst().GetSval().GetSval(); b.caller.InView && r.required && r.class == objectfn.Relation &&
		len(sqllex.SplitName(name)) == 1 && !strings.HasPrefix(name, "pg_") {
		return nil, b.Unsupported(r.location, "a regclass constant without a schema in a view")
	}
	if cast := r.arg.GetTypeCast(); castTarget(cast) == "oid" {
		r.arg = cast.Arg
	}
	args, err := b.operands.Exprs([]*pgquery.Node{asOID(r.arg)})
	switch {
	case err != nil:
		return nil, err
	case arrow.IsInteger(args[0].Type().ID()):
		return &planner.Cast{Arg: args[0], DataType: catalog.Text}, nil
	case !typecheck.IsUntyped(args[0]) && args[0].Type().ID() != arrow.STRING:
		return nil, b.ErrorAt(sqlstate.DatatypeMismatch, r.location, "a %s is given by its name or its oid, not by a value of type %s", r.class, catalog.TypeName(args[0].Type()))
	}
	return b.types.Convert(args[0], catalog.Text)
}
