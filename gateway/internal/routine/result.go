package routine

import (
	"cmp"
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/plpgsql"
	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
	"skein/internal/types/datum"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// result is what a function has returned so far.
type result struct {
	value value
	// set has the packed rows of a set, and rows counts them. The type of value is theirs.
	set  []byte
	rows int
}

func (f *frame) returnValue(ctx context.Context, s *plpgsql.Return) (err error) {
	var v value
	switch {
	case s.Value != nil:
		if v, err = f.evaluate(ctx, s.Value); err == nil {
			v, err = f.asResult(ctx, v)
		}
	case s.Next:
		v, err = f.outputs(ctx)
	default:
		return nil
	}
	if err != nil {
		return err
	}
	if s.Next && s.Value != nil && f.isUnassignedRecord(s.Value) {
		return sqlstate.New(sqlstate.ObjectNotInState, "record %q is not assigned yet", s.Value.Expression)
	}
	if s.Next {
		return f.addToSet(ctx, v)
	}
	f.result.value = v
	return nil
}

func (f *frame) isUnassignedRecord(e *plpgsql.SQL) bool {
	name := sqllex.SplitName(e.Expression)
	if name == nil {
		return false
	}
	v, parts := e.Scope.Find(name)
	return parts == len(name) && f.cells[v.Slot].isRow() && !f.cells[v.Slot].value.isRow()
}

// asResult converts a value to the function's result. The fields of a row must have the declared types already.
func (f *frame) asResult(ctx context.Context, v value) (value, error) {
	t := &f.call.Result
	switch returnsRow := t.IsRecord() || t.Fields != nil; {
	case !returnsRow || v.isNull():
	case !v.isRow():
		return value{}, sqlstate.New(sqlstate.DatatypeMismatch, "cannot return non-composite value from function returning composite type")
	case t.Fields != nil:
		if err := checkStructure("returned record type does not match expected record type", v.DataType, t.Type); err != nil {
			return value{}, err
		}
	}
	return f.convert(ctx, v, t)
}

func checkStructure(problem string, given, wanted arrow.DataType) error {
	have, want := coltype.Parts(given), coltype.Parts(wanted)
	mismatch := sqlstate.New(sqlstate.DatatypeMismatch, "%s", problem)
	if len(have) != len(want) {
		return mismatch.WithDetail("Number of returned columns (%d) does not match expected column count (%d).", len(have), len(want))
	}
	for i := range want {
		if !sameKind(have[i], want[i]) {
			return mismatch.WithDetail("Returned type %s does not match expected type %s in column %d.", catalog.TypeName(have[i]), catalog.TypeName(want[i]), i+1).
				WithHint("Cast the column.")
		}
	}
	return nil
}

// outputs returns the present values of the OUT parameters, as the routine's result.
func (f *frame) outputs(ctx context.Context) (value, error) {
	t := &f.call.Result
	var fields []planner.Literal
	for i, p := range f.call.Function.Parameters() {
		if !p.Mode.IsOutput() {
			continue
		}
		if len(f.call.Function.Results) == 1 && !f.call.IsProcedure() {
			return f.cells[i].value, nil
		}
		field, err := f.convertField(ctx, f.cells[i].value, &t.Fields[len(fields)])
		if err != nil {
			return value{}, err
		}
		fields = append(fields, field)
	}
	return rowValue(t.Type, fields), nil
}

func (f *frame) returnQuery(ctx context.Context, s *plpgsql.ReturnQuery) error {
	found, err := f.open(ctx, s.Query, "", Want{})
	if err != nil {
		return err
	}
	defer found.close()
	if found.dt == nil {
		return sqlstate.New(sqlstate.SyntaxError, "query does not return tuples")
	}
	t := &f.call.Result
	isScalar := !t.IsRecord() && t.Fields == nil
	if wanted := t.Type; !t.IsRecord() {
		if isScalar {
			wanted = arrow.StructOf(arrow.Field{Type: wanted})
		}
		if err := checkStructure("structure of query does not match function result type", found.dt, wanted); err != nil {
			return err
		}
	}
	for {
		row, more, err := found.next(ctx)
		if err != nil || !more {
			f.rowCount = found.count
			f.setFound(found.count > 0)
			return err
		}
		if isScalar {
			row = value{Literal: row.fields[0]}
		}
		if row, err = f.convert(ctx, row, t); err != nil {
			return err
		}
		if err := cmp.Or(f.addToSet(ctx, row), f.step(ctx)); err != nil {
			return err
		}
	}
}

// addToSet appends a value that has been converted to the function's result.
func (f *frame) addToSet(ctx context.Context, v value) error {
	r := &f.result
	if t := &f.call.Result; v.isNull() && t.Fields != nil { // As in PostgreSQL, such a set has no NULL row.
		v = rowValue(t.Type, nullFields(t.Type))
	}
	if r.value.DataType == nil && (!v.isNull() || !f.call.Result.IsRecord()) { // The first row gives a record its fields, and an array its dimensions.
		r.value.DataType = v.DataType
	}
	if !v.isNull() && !arrow.TypeEqual(v.DataType, r.value.DataType) {
		field, err := f.convertField(ctx, v, undeclared(r.value.DataType))
		if err != nil {
			return err
		}
		v = value{Literal: field}
	}
	packed, err := v.pack(datum.PackedRow(1, nil))
	if err != nil {
		return err
	}
	if had := cap(r.set); len(r.set)+len(packed) > had {
		grown := slices.Grow(r.set, len(packed))
		if err := f.memory.Reserve(int64(cap(grown) - had)); err != nil {
			return err
		}
		r.set = grown
	}
	r.set = append(r.set, packed...)
	r.rows++
	return nil
}

// finalResult returns the result of a routine that has ended, by RETURN or else at the end of its body.
func (f *frame) finalResult(ctx context.Context, hasReturned bool) (value, error) {
	function := f.call.Function
	f.place = plpgsql.Place{Kind: "function exit"}
	switch {
	case function.Set:
		rowType := cmp.Or(f.result.value.DataType, f.call.Result.ValueType())
		return valueOf(datum.PackedList(f.result.rows, f.result.set), bind.SetType(rowType)), nil
	case function.Routine.HasOutputs():
		return f.outputs(ctx)
	case f.call.Result.PseudoType == catalog.VoidType:
		return textValue(""), nil
	case !hasReturned:
		return value{}, sqlstate.New(sqlstate.MissingReturn, "control reached end of function without RETURN")
	}
	return f.result.value, nil
}
