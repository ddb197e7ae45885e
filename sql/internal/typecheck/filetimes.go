package typecheck

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// FileTimes converts the times of day that were inferred for a text file back to their text. Release 0.5 read them as
// text, so its programs use them as such, also in a table that they have made from the file. Traits.ArrowType has the format.
type FileTimes struct {
	types *Checker
	// Printed says that the statement converts such a time.
	Printed bool
}

// timeFormat has groups for a padded hour, the seconds and the digits of the fraction.
var timeFormat = regexp.MustCompile(`^(H?)H:MM(:SS(?:\.(F{1,9}))?)?$`)

// format returns the groups of timeFormat for an expression, or nil if it is no time from a file.
func (t *FileTimes) format(e planner.Expr) []string {
	report := t.types.report
	if leaf, _ := coltype.Leaf(e.Type()); leaf.ID() != arrow.TIME64 || !report.IsOpen(compat.NewerForms) {
		return nil
	}
	return timeFormat.FindStringSubmatch(arrowtype.TextOf(t.types.Traits[e].ArrowType).TimeFormat)
}

// Has reports whether e is a time from a file, or a list of them.
func (t *FileTimes) Has(e planner.Expr) bool { return t.format(e) != nil }

func (t *FileTimes) isTime(e planner.Expr) bool { return e.Type().ID() == arrow.TIME64 && t.Has(e) }

// Text returns a time from a file in its format, and other expressions unchanged. A value that was written later keeps
// the seconds and the digits that the format lacks.
func (t *FileTimes) Text(e planner.Expr) planner.Expr {
	format := t.format(e)
	if format == nil {
		return e
	}
	if e.Type().ID() == arrow.LIST {
		return mapElements(e, t.Text(t.types.Traits.SetArrowType(elementOf(e), t.types.Traits[e].ArrowType)))
	}
	t.Printed = true
	text := planner.Expr(&planner.Cast{Arg: e, DataType: catalog.Text})
	apply := func(function string, constants ...string) {
		call := &planner.Call{Func: function, Args: []planner.Expr{text}, DataType: catalog.Text, Null: e.Nullable()}
		for _, constant := range constants {
			call.Args = append(call.Args, &planner.Literal{Value: constant, DataType: catalog.Text})
		}
		text = call
	}
	padsHour, hasSeconds, places := format[1] != "", format[2] != "", len(format[3])
	if !hasSeconds {
		apply("regexp_replace", `^(.{5}):00$`, `\1`)
	}
	if places > 0 {
		apply("regexp_replace", `^(.{8})$`, `\1.`)
		apply("||", "000000000")
		apply("regexp_replace", fmt.Sprintf(`(\.\d{%d}(\d*[1-9])?)0*$`, places), `\1`)
	}
	if !padsHour {
		apply("regexp_replace", `^0`, "")
	}
	return t.types.report.At(text, t.types.report.LocationOf(e))
}

// amongTexts applies Text to expressions that need a common type, if one of them is a text.
func (t *FileTimes) amongTexts(exprs []planner.Expr) []planner.Expr {
	isText := func(e planner.Expr) bool { return sqltype.IsText(e.Type()) }
	if !slices.ContainsFunc(exprs, t.Has) || !slices.ContainsFunc(exprs, isText) {
		return exprs
	}
	texts := make([]planner.Expr, len(exprs))
	for i, e := range exprs {
		texts[i] = t.Text(e)
	}
	return texts
}

// parameterBeside makes a parameter text if it is compared with a time from a file, because its argument may be no time.
func (t *FileTimes) parameterBeside(e, other planner.Expr) (planner.Expr, error) {
	if IsUntypedParam(e) && t.isTime(other) {
		return t.types.Convert(e, catalog.Text)
	}
	return e, nil
}
