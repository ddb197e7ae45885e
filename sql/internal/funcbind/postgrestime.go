package funcbind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar/casts"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// This file has what PostgreSQL's value rules change in the date and time functions.

// signature names a function with a number of arguments.
type signature struct {
	name  string
	count int
}

// dateOperands has the first and the last argument that PostgreSQL converts to TIMESTAMPTZ if it is a DATE.
var dateOperands = map[signature][2]int{
	{"date_trunc", 2}: {1, 1}, {"date_bin", 3}: {1, 2}, {"timezone", 1}: {0, 0}, {"timezone", 2}: {1, 1}, {"generate_series", 3}: {0, 1},
}

// zoneOperands has the argument that names a time zone.
var zoneOperands = map[signature]int{
	{"timezone", 2}: 0, {"date_trunc", 3}: 2, {"date_add", 3}: 2, {"date_subtract", 3}: 2, {"generate_series", 4}: 3, {"make_timestamptz", 7}: 6,
}

// postgresArguments changes the arguments of a call so that its result is PostgreSQL's, if the statement has those rules.
func (b *Binder) postgresArguments(name string, args []planner.Expr, location int32) (err error) {
	called := signature{name, len(args)}
	if span, ok := dateOperands[called]; ok {
		err = b.datesAsInstants(args[span[0] : span[1]+1])
	}
	if at, ok := zoneOperands[called]; ok && err == nil {
		args[at], err = b.abbreviationFirst(args[at], location)
	}
	if called == (signature{"to_char", 2}) && !sqltype.IsNumber(args[0].Type()) && err == nil {
		args[1], err = b.nullIfEmpty(args[1], location)
	}
	return err
}

// datesAsInstants converts operands to TIMESTAMPTZ if one is a date, and the others are dates or have no type.
func (b *Binder) datesAsInstants(operands []planner.Expr) (err error) {
	isDate := func(e planner.Expr) bool { return e.Type().ID() == arrow.DATE32 }
	if b.InIndex || !slices.ContainsFunc(operands, isDate) ||
		slices.ContainsFunc(operands, func(e planner.Expr) bool { return !isDate(e) && !typecheck.IsUntyped(e) }) || !b.Follows(semantics.DatesAsInstants) {
		return nil
	}
	for i := 0; i < len(operands) && err == nil; i++ {
		operands[i], err = b.types.Convert(operands[i], catalog.TimestampTZ)
	}
	return err
}

// abbreviationFirst makes abbreviations such as CET mean their fixed offsets, and not the time zones with the same
// names.
func (b *Binder) abbreviationFirst(zone planner.Expr, location int32) (_ planner.Expr, err error) {
	if zone, err = b.types.DefaultToText(zone); err != nil || !sqltype.IsText(zone.Type()) {
		return zone, err
	}
	if _, constant := zone.(*planner.Literal); constant && casts.StandardTime(lowerConstant(zone)) == "" || !b.Follows(semantics.FixedZoneAbbreviations) {
		return zone, nil
	}
	return b.types.CallInternal(casts.AbbreviationFirst, []planner.Expr{zone}, location)
}

// nullIfEmpty makes an empty pattern give NULL.
func (b *Binder) nullIfEmpty(pattern planner.Expr, location int32) (_ planner.Expr, err error) {
	if pattern, err = b.types.DefaultToText(pattern); err != nil || !sqltype.IsText(pattern.Type()) {
		return pattern, err
	}
	if l, constant := pattern.(*planner.Literal); constant && l.Value != "" || !b.Follows(semantics.NullForEmptyFormat) {
		return pattern, nil
	}
	shared := b.types.Let()
	pattern = shared.Share(pattern, 2)
	empty, err := b.types.Operators.Compare("=", pattern, &planner.Literal{Value: "", DataType: catalog.Text}, location)
	if err != nil {
		return nil, err
	}
	null := planner.When{Cond: empty, Then: &planner.Literal{DataType: catalog.Text}}
	return shared.Around(b.At(&planner.Case{Whens: []planner.When{null}, Else: pattern, DataType: catalog.Text}, location)), nil
}

// julianWithFraction binds EXTRACT(julian) of a timestamp: the day, and the part of it that has passed.
func (b *Binder) julianWithFraction(t planner.Expr, location int32) (_ planner.Expr, err error) {
	if t, err = b.types.Convert(t, catalog.Timestamp); err != nil {
		return nil, err
	}
	shared := b.types.Let()
	t = shared.Share(t, 2)
	day, err := b.extract([]planner.Expr{typecheck.UntypedString("julian"), b.types.Cast(t, catalog.Date, location)}, location)
	if err != nil {
		return nil, err
	}
	part, err := b.extract([]planner.Expr{typecheck.UntypedString("epoch"), b.types.Cast(t, catalog.Time, location)}, location)
	if err == nil {
		part, err = b.types.Operators.Arithmetic("/", part, typecheck.IntegerLiteral(24*60*60), location)
	}
	if err == nil {
		day, err = b.types.Operators.Arithmetic("+", day, part, location)
	}
	if err != nil {
		return nil, err
	}
	return shared.Around(day), nil
}
