package ddltext

import (
	"context"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
)

// TimeFixer replaces the time constants of a definition by the values that they have in the defining session, so that
// no later session interprets them differently. A TIMESTAMPTZ or a TIMETZ gets an offset. Under PostgreSQL's value rules, a word
// such as 'today' becomes its current value.
type TimeFixer struct {
	session querybind.Session
	now     *planner.Literal
}

// NewTimeFixer returns the TimeFixer of a session's present statement.
func NewTimeFixer(ctx context.Context, s querybind.Session) TimeFixer {
	return TimeFixer{s, querybind.NewClock(bindenv.TransactionTime(ctx), nil).Now}
}

// Text replaces the constants in a text, which stands at an offset of the statement that the notes describe.
// It also quotes the keywords that stood for names.
func (f TimeFixer) Text(notes syntax.Notes, text string, offset int) string {
	if len(notes.Times) == 0 && len(notes.Names) == 0 {
		return text
	}
	var out strings.Builder
	copied, lexer := 0, sqllex.New(text)
	for t := lexer.Next(); t.Kind != sqllex.EOF; {
		first, end := t, t.End()
		for t = lexer.Next(); first.Kind == sqllex.String && t.Kind == sqllex.String; t = lexer.Next() { // The string continues on another line.
			end = t.End()
		}
		if name := notes.Names[offset+first.Start]; name != "" {
			out.WriteString(text[copied:first.Start] + sqllex.QuoteName(name))
			copied = end
		}
		if first.Kind != sqllex.String {
			continue
		}
		if fixed := f.Constant(notes.Times[offset+first.Start]); fixed != "" {
			out.WriteString(text[copied:first.Start] + sqllex.QuoteString(fixed))
			copied = end
		}
	}
	return out.String() + text[copied:]
}

// Constant returns the text that replaces a constant, or "" if the constant stays unchanged.
func (f TimeFixer) Constant(c syntax.TimeConstant) string {
	switch {
	case c.Type == nil, c.Relative && !f.session.Semantics().Has(semantics.FixedTimeConstants):
		return ""
	case !c.Relative && f.read(c, "Asia/Tokyo", "") == f.read(c, "America/Lima", ""): // The constant already has an offset.
		return ""
	}
	return f.read(c, f.session.Zone, f.session.Zone)
}

// read reads a constant in one time zone and prints it in another, with at least 6 places. It returns "" for an
// invalid constant, which the binder reports.
func (f TimeFixer) read(c syntax.TimeConstant, zone, printed string) string {
	leaf, dims := coltype.Leaf(c.Type)
	if t, ok := leaf.(*arrow.TimestampType); ok {
		leaf = &arrow.TimestampType{Unit: max(t.Unit, arrow.Microsecond), TimeZone: t.TimeZone}
	}
	report := syntax.NewReporter(&parse.Statement{})
	types := typecheck.New(report, ir.NewBuilder(report), zone, nil)
	types.Now = func(int32) planner.Expr { return f.now }
	value, err := types.Convert(typecheck.UntypedString(c.Text), coltype.ArrayOf(leaf, dims))
	if err != nil {
		return ""
	}
	l, err := ir.Evaluate(typecheck.CastIn(printed, value, catalog.Text))
	if err != nil {
		return ""
	}
	text, _ := l.Value.(string)
	return text
}
