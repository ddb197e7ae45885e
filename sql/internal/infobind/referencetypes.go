package infobind

import (
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sqlstate"
)

// In a PostgreSQL session the reference types exist, and their values are identifiers. The methods of
// this file implement typecheck.References.

// noObject is the text of the identifier 0.
const noObject = "-"

func classOf(dt arrow.DataType) objectfn.Class {
	if dt == pgtypes.RegProcedure {
		return objectfn.Signature
	}
	t, _, _ := pgtypes.Of(dt)
	return referenceTypes[t.Name]
}

// NameOf returns the name of a referenced object, or the digits of its oid if no such object exists.
func (b *Binder) NameOf(reference planner.Expr, location int32) (planner.Expr, error) {
	if isOperatorType(reference.Type()) {
		return operatorText(b, reference, location)
	}
	constant, trimmed := reference.(*planner.Literal)
	trimmed = trimmed && !b.looksUp()
	names := objectsOf(classOf(reference.Type()), "name by oid", false, func(d *objectfn.Directory) {
		if trimmed {
			d.Objects = slices.DeleteFunc(d.Objects, func(o objectfn.Object) bool { return o.OID != constant.Value })
		}
		for i := range d.Objects {
			d.Objects[i].Names = nil
		}
		d.KeepsOIDs, d.Objects = true, append(d.Objects, objectfn.Object{Value: noObject})
	})
	return b.lookUp(&planner.Cast{Arg: reference, DataType: catalog.Text}, names, location)
}

// Named returns the identifier of the object that a text names. An unknown name is an error.
func (b *Binder) Named(text planner.Expr, dt arrow.DataType, location int32) (planner.Expr, error) {
	if isOperatorType(dt) {
		return operatorNamed(b, text, dt, true, location)
	}
	constant, _ := text.(*planner.Literal)
	if constant == nil {
		return b.identifier(text, dt, true, location)
	}
	name, given := constant.Value.(string)
	oid, notNumber := strconv.ParseUint(name, 10, 32)
	var found *pgquery.Node
	var err error
	switch {
	case !given:
		return b.At(&planner.Literal{DataType: dt}, location), nil
	case notNumber == nil || name == noObject:
		found = oidConstant(int64(oid), location)
	case dt == pgtypes.RegProcedure:
		if found, err = b.signatureOID(name, location); err != nil { // The signature may have types that only built-in functions take.
			if e, unknown := b.identifier(text, dt, true, location); unknown == nil { // Otherwise the first error is more informative.
				return e, nil
			}
		}
	case dt == pgtypes.RegClass: // The plan can be cached, unless the name is that of an index.
		if found, err = b.namedOID("regclass", name, location); sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
			return b.identifier(text, dt, true, location)
		}
	default:
		return b.identifier(text, dt, true, location)
	}
	if err != nil {
		return nil, err
	}
	number, err := strconv.ParseInt(found.GetAConst().GetFval().GetFval(), 10, 64)
	return b.At(&planner.Literal{Value: number, DataType: dt}, location), err
}

// signatureCall binds to_regprocedure.
func signatureCall(b *Binder, name string, f *pgquery.FuncCall) (planner.Expr, error) {
	if err := b.plainCall(name, f, 1); err != nil {
		return nil, err
	}
	key, err := b.keyOf(reference{objectfn.Signature, f.Args[0], false, f.Location})
	if err != nil {
		return nil, err
	}
	return b.identifier(key, pgtypes.RegProcedure, false, f.Location)
}

// identifier looks a name up. Unless it is required, an unknown one gives NULL.
func (b *Binder) identifier(text planner.Expr, dt arrow.DataType, required bool, location int32) (planner.Expr, error) {
	digits, err := b.lookUp(text, numbered(classOf(dt), "oid", required, required, sameOID), location)
	if err != nil {
		return nil, err
	}
	e, err := b.build.FoldConstant(b.At(&planner.Cast{Arg: digits, DataType: dt}, location))
	if err != nil {
		return nil, err
	}
	return b.types.Aliases.Retype(e, dt), nil
}
