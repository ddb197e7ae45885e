package duckbind

import (
	"regexp"
	"strconv"
	"strings"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

const printfHint = "Use printf, as in printf('%s: %.2f', name, x)."

var (
	formatToken = regexp.MustCompile(`\{\{|\}\}|\{[^{}]*\}|[{}%]`)
	// The groups are the argument, the alignment, the flags, the width, the separator of thousands, the precision and the type.
	formatField = regexp.MustCompile(`^\{(\d{0,4})(?::([<>]?)(\+?0?)(\d*)(,?)(\.\d+)?([dfesxXob]?))?\}$`)
)

// format translates a template such as '{} of {:.2f}' for printf. One with % and no braces stays PostgreSQL's.
func (b *Binder) format(template planner.Expr, values []planner.Expr) planner.Expr {
	text, known := b.constant(template)
	if !known {
		return b.refuse("format with a computed template", printfHint)
	}
	if len(values) > 0 && !strings.ContainsAny(text, "{}") {
		return nil
	}
	var args []planner.Expr
	shared := b.types.Let()
	operands := make([]planner.Expr, len(values))
	for i, v := range values {
		operands[i] = shared.Share(b.typed(v), strings.Count(text, "{"))
	}
	text = formatToken.ReplaceAllStringFunc(text, func(token string) string {
		field, at := formatField.FindStringSubmatch(token), len(args)
		switch {
		case token == "%":
			return "%%"
		case token == "{{", token == "}}":
			return token[1:]
		case field == nil:
			b.refuse("the field "+token+" of format", printfHint)
			return ""
		case field[1] != "":
			at, _ = strconv.Atoi(field[1]) // at most four digits
		}
		if at >= len(operands) {
			b.err = b.report.ErrorAt(sqlstate.InvalidParameter, b.location, "format has too few arguments for its template")
			return ""
		}
		verb, arg := b.printfVerb(field, operands[at])
		args = append(args, arg)
		return verb
	})
	return shared.Around(b.call("printf", append([]planner.Expr{quoted(text)}, args...)...))
}

// printfVerb translates a match of formatField, and converts its value.
func (b *Binder) printfVerb(field []string, value planner.Expr) (string, planner.Expr) {
	align, flags, width, precision, kind := field[2], field[3]+field[5], field[4], field[6], field[7]
	number := sqltype.IsNumber(value.Type())
	if sqltype.IsDecimalOrNumeric(value.Type()) {
		if strings.HasSuffix(catalog.TypeName(value.Type()), ",0)") && kind != "f" && kind != "e" { // such as a sum of bigints
			value = b.cast(value, catalog.BigInt)
		} else {
			value = b.cast(value, catalog.Double)
		}
	}
	switch {
	case kind == "b" && !b.admits("the field {:b} of format"):
		b.refuse("the field "+field[0]+" of format", printfHint)
	case kind != "":
	case sqltype.IsInteger(value.Type()):
		kind = "d"
	case flags != "", number && precision != "":
		b.refuse("the field "+field[0]+" of format for this type", "Give a number a precision and a type, as in {:,.2f}.")
	default:
		kind, value = "s", b.text(value)
	}
	if align == "<" || align == "" && !number {
		flags += "-"
	}
	return "%" + flags + width + precision + kind, value
}
