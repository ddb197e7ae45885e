package duckbind

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
	"skein/sqlstate"
)

// maxStructureDepth bounds the nesting of the structure that json_transform takes.
const maxStructureDepth = 32

// fromJSON converts a document to a type. Unless it is strict, a value that does not convert becomes NULL.
func (b *Binder) fromJSON(doc planner.Expr, dt arrow.DataType, strict bool) planner.Expr {
	if texts := b.types.Dates.AsTexts(dt); texts != nil { // The cast from text knows the order of day and month.
		value := b.fromJSON(doc, texts, strict)
		if strict {
			return b.cast(value, dt)
		}
		return b.tryParts(value, dt)
	}
	function := "json_populate_record"
	if !strict {
		function = jsonfn.DuckDBPrefix + function
	}
	// That function takes only objects, so the document becomes the member of one.
	row := &planner.Literal{DataType: arrow.StructOf(arrow.Field{Name: "v", Type: dt, Nullable: true})}
	filled := b.internal(function, row, b.call("json_build_object", quoted("v"), doc), b.types.Zone())
	return b.step(func() (planner.Expr, error) { return typecheck.Field(filled, 0), nil })
}

// tryParts is tryCast for each field and element, so that one which does not convert leaves the others.
func (b *Binder) tryParts(e planner.Expr, dt arrow.DataType) planner.Expr {
	if b.err != nil || arrow.TypeEqual(e.Type(), dt) {
		return e
	}
	switch to := dt.(type) {
	case *arrow.ListType:
		element := b.tryParts(&planner.Call{Func: planner.ElementFunc, DataType: e.Type().(*arrow.ListType).Elem(), Null: true}, to.Elem())
		return &planner.Call{Func: planner.MapFunc, Args: []planner.Expr{e, element}, DataType: dt, Null: true}
	case *arrow.StructType:
		shared := b.types.Let()
		e = shared.Share(e, to.NumFields()+1)
		row := &planner.Call{Func: "row", DataType: dt}
		for i, f := range to.Fields() {
			row.Args = append(row.Args, b.tryParts(typecheck.Field(e, i), f.Type))
		}
		return shared.Around(typecheck.NullWith(row, e))
	}
	return b.tryCast(e, dt)
}

// transformJSON binds json_transform, whose structure is JSON with the names of types for its values.
func (b *Binder) transformJSON(doc, structure planner.Expr, strict bool) planner.Expr {
	text, known := b.constant(b.cast(structure, catalog.Text))
	if !known {
		return b.refuse("a structure that is not constant", `Write it as in '{"a": "INTEGER", "b": ["VARCHAR"]}'.`)
	}
	var dt arrow.DataType
	if json.Valid([]byte(text)) {
		dt = b.structureType(json.NewDecoder(strings.NewReader(text)), 0)
	}
	if dt == nil {
		b.err = b.report.ErrorAt(sqlstate.InvalidParameter, b.location, "%.200s is not the structure of a type", text).
			WithHint(`Write it as in '{"a": "INTEGER", "b": ["VARCHAR"]}'.`)
		return doc
	}
	return b.fromJSON(doc, dt, strict)
}

// structureType reads one value of a structure, which is valid JSON. It returns nil if the value describes no type.
func (b *Binder) structureType(d *json.Decoder, depth int) arrow.DataType {
	token, _ := d.Token()
	if name, ok := token.(string); ok {
		return b.typeNamed(name)
	}
	var fields []arrow.Field
	for (token == json.Delim('{') || token == json.Delim('[')) && d.More() {
		field := arrow.Field{Nullable: true}
		if token == json.Delim('{') {
			key, _ := d.Token()
			field.Name, _ = key.(string)
		}
		isRepeated := slices.ContainsFunc(fields, func(f arrow.Field) bool { return f.Name == field.Name }) // or a second type of elements
		if isRepeated || depth == maxStructureDepth {
			return nil
		}
		field.Type = b.structureType(d, depth+1)
		if field.Type == nil {
			return nil
		}
		fields = append(fields, field)
	}
	if _, _ = d.Token(); fields == nil { // the closing bracket
		return nil
	} else if token == json.Delim('[') {
		return arrow.ListOf(fields[0].Type)
	}
	return arrow.StructOf(fields...)
}

// typeNamed returns the built-in type that a text names, or nil.
func (b *Binder) typeNamed(name string) arrow.DataType {
	statements, err := parse.Parse("SELECT NULL::" + name)
	if err != nil || len(statements) != 1 || len(statements[0].Tree.GetSelectStmt().GetTargetList()) != 1 {
		return nil
	}
	cast := statements[0].Tree.GetSelectStmt().TargetList[0].GetResTarget().Val.GetTypeCast()
	if cast == nil {
		return nil
	}
	report := syntax.NewReporter(statements[0])
	report.Semantics = b.report.Semantics
	t, err := sqltype.Resolve(report, cast.TypeName)
	if err != nil || coltype.HasNumeric(t.DataType) || coltype.HasPacked(t.DataType) {
		return nil
	}
	return t.DataType
}
