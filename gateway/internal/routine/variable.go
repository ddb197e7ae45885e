package routine

import (
	"context"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/plpgsql"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// cellBytes estimates the memory of a variable or a field, without its text.
const cellBytes = 96

// cell holds one variable of a frame.
type cell struct {
	// declared is nil for a variable that takes the type of each value.
	declared *bind.VariableType
	value    value
	size     int64 // reserved for the value
}

// declare gives the cell a type, and the value NULL.
func (c *cell) declare(t *bind.VariableType) { c.declared, c.value = t, valueOf(nil, t.ValueType()) }

// isRow reports whether the variable is a record or a row.
func (c *cell) isRow() bool {
	return c.declared != nil && (c.declared.IsRecord() || c.declared.Type.ID() == arrow.STRUCT)
}

func (f *frame) setFound(found bool) {
	f.cells[f.program.Found.Slot].value = valueOf(found, catalog.Boolean)
}

// initialize gives a variable its type and its default, when its block starts.
func (f *frame) initialize(ctx context.Context, v *plpgsql.Variable) (err error) {
	t, err := f.typeOf(ctx, v)
	if err != nil {
		return err
	}
	initial := valueOf(nil, t.ValueType())
	if v.Default != nil {
		if initial, err = f.evaluate(ctx, v.Default); err != nil {
			return err
		}
	}
	f.cells[v.Slot].declare(t)
	return f.store(ctx, plpgsql.Target{Variable: v}, initial)
}

func (f *frame) typeOf(ctx context.Context, v *plpgsql.Variable) (*bind.VariableType, error) {
	like := v.Type.Like
	if like == nil || like.Field != "" && !f.cells[like.Slot].isRow() {
		return f.namedType(ctx, v)
	}
	t := f.cells[like.Slot].declared
	if like.Field != "" {
		at, err := f.fieldOf(*like)
		if err != nil {
			return nil, err
		}
		t = f.cells[like.Slot].fieldType(at)
	}
	if t == nil {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "variable %q has no type yet", like.Name)
	}
	if v.Type.Array && t.IsRecord() {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "variable %q has pseudo-type record[]", v.Name)
	}
	if v.Type.Array {
		return new(t.Array()), nil
	}
	return t, nil
}

// fieldOf returns the position of a target's field in its variable.
func (f *frame) fieldOf(t plpgsql.Target) (int, error) {
	c := &f.cells[t.Slot]
	switch {
	case !c.isRow():
		return 0, sqlstate.New(sqlstate.SyntaxError, "\"%s.%s\" is not a known variable", t.Name, t.Field)
	case !c.value.isRow():
		return 0, sqlstate.New(sqlstate.ObjectNotInState, "record %q is not assigned yet", t.Name).
			WithDetail("The tuple structure of a not-yet-assigned record is indeterminate.")
	}
	at := c.value.fieldIndex(t.Field)
	if at < 0 {
		return 0, sqlstate.New(sqlstate.UndefinedColumn, "record %q has no field %q", t.Name, t.Field)
	}
	return at, nil
}

func (c *cell) fieldType(at int) *bind.VariableType {
	if c.declared.Fields != nil {
		return &c.declared.Fields[at]
	}
	return undeclared(coltype.Parts(c.value.DataType)[at])
}

// undeclared returns the type of a value that has no declaration, such as a field of a record.
func undeclared(dt arrow.DataType) *bind.VariableType {
	return &bind.VariableType{Column: catalog.Column{Type: dt, Nullable: true}}
}

// load returns the value of a variable or of its field, with its type. That may be nil.
func (f *frame) load(t plpgsql.Target) (value, *bind.VariableType, error) {
	c := &f.cells[t.Slot]
	if t.Field == "" {
		if c.value.DataType == nil { // Its block has not started.
			return valueOf(nil, catalog.Text), nil, nil
		}
		return c.value, c.declared, nil
	}
	at, err := f.fieldOf(t)
	if err != nil {
		return value{}, nil, err
	}
	fields, err := c.value.parts()
	if err != nil {
		return value{}, nil, err
	}
	if c.declared.Fields == nil {
		return value{Literal: fields[at]}, nil, nil
	}
	return value{Literal: fields[at]}, &c.declared.Fields[at], nil
}

// store converts a value for a target, and assigns it.
func (f *frame) store(ctx context.Context, t plpgsql.Target, v value) (err error) {
	c := &f.cells[t.Slot]
	if t.Field != "" {
		v, err = f.withField(ctx, t, v)
	} else if c.declared != nil {
		v, err = f.convert(ctx, v, c.declared)
	}
	if err != nil {
		return err
	}
	if t.NotNull && v.isNull() {
		return sqlstate.New(sqlstate.NullValueNotAllowed, "null value cannot be assigned to variable %q declared NOT NULL", t.Name)
	}
	size := v.size()
	if size > c.size {
		if err := f.memory.Reserve(size - c.size); err != nil {
			return err
		}
	} else if size < c.size {
		f.memory.Release(c.size - size)
	}
	c.value, c.size = v, size
	return nil
}

// withField returns the row of a target with another value in its field.
func (f *frame) withField(ctx context.Context, t plpgsql.Target, v value) (value, error) {
	c := &f.cells[t.Slot]
	at, err := f.fieldOf(t)
	if err != nil {
		return value{}, err
	}
	fields, err := c.value.parts()
	if err != nil {
		return value{}, err
	}
	field, err := f.convertField(ctx, v, c.fieldType(at))
	if err != nil {
		return value{}, err
	}
	fields = slices.Clone(fields)
	fields[at] = field
	return rowValue(c.value.DataType, fields), nil
}

// storeRow assigns a row to one variable that is a row, or its fields to a list of targets.
func (f *frame) storeRow(ctx context.Context, targets []plpgsql.Target, row value) error {
	if first := targets[0]; len(targets) == 1 && first.Field == "" && f.cells[first.Slot].isRow() {
		return f.store(ctx, first, row)
	}
	fields, err := row.parts()
	if err == nil {
		err = f.checkFieldCount(ctx, len(fields), len(targets))
	}
	for i := 0; i < len(targets) && err == nil; i++ {
		err = f.store(ctx, targets[i], fieldOrNull(fields, i))
	}
	return err
}

func fieldOrNull(fields []planner.Literal, i int) value {
	if i < len(fields) {
		return value{Literal: fields[i]}
	}
	return valueOf(nil, catalog.Text)
}

func (r *Run) checkFieldCount(ctx context.Context, source, target int) error {
	if source == target {
		return nil
	}
	return r.extraCheck(ctx, "strict_multi_assignment", sqlstate.DatatypeMismatch, "number of source and target fields in assignment does not match")
}

func (f *frame) assign(ctx context.Context, s *plpgsql.Assign) error {
	v, err := f.evaluate(ctx, s.Value)
	if err == nil && s.Path != nil {
		v, err = f.withPart(ctx, s, v)
	}
	if err != nil {
		return err
	}
	return f.store(ctx, s.Target, v)
}

// withPart returns the target of an assignment with the part at the end of its path replaced. The binder knows how from UPDATE.
func (f *frame) withPart(ctx context.Context, s *plpgsql.Assign, part value) (value, error) {
	whole, _, err := f.load(s.Target)
	if err != nil {
		return value{}, err
	}
	inputs, path, partType := []value{whole}, "", whole.DataType
	bound := func(e *plpgsql.SQL) string {
		if e == nil || err != nil {
			return ""
		}
		var v value
		if v, err = f.evaluate(ctx, e); err == nil && whole.DataType != catalog.JSONB {
			v, err = f.convert(ctx, v, integerType)
		}
		inputs = append(inputs, v)
		return "$" + strconv.Itoa(len(inputs))
	}
	for _, step := range s.Path {
		switch {
		case step.Field != "":
			path += "." + catalog.QuoteIdent(step.Field)
		case step.IsSlice:
			path += "[" + bound(step.Lower) + ":" + bound(step.Upper) + "]"
		default:
			path += "[" + bound(step.Upper) + "]"
		}
		partType = typeAfter(partType, step)
	}
	if err == nil {
		part, err = f.convert(ctx, part, undeclared(partType))
	}
	if err != nil {
		return value{}, err
	}
	if isElement := len(s.Path) == 1 && len(inputs) == 2 && !s.Path[0].IsSlice; isElement {
		if changed, done := withElement(whole, inputs[1], part); done {
			return changed, nil
		}
	}
	return f.compute(ctx, "UPDATE t SET v"+path+" = $"+strconv.Itoa(len(inputs)+1), append(inputs, part)...)
}

// typeAfter returns the type that a step leads to. The binder refuses a step that does not fit.
func typeAfter(dt arrow.DataType, step plpgsql.Step) arrow.DataType {
	switch t := dt.(type) {
	case *arrow.StructType:
		if field, found := t.FieldByName(step.Field); found {
			return field.Type
		}
	case *arrow.ListType:
		if step.Field == "" && !step.IsSlice {
			return t.Elem()
		}
	}
	return dt
}
