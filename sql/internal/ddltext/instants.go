package ddltext

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/base/sqllex"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// WithOffsets reads the TIMESTAMPTZ constants of a text in a time zone, and gives an offset to those that have
// none. A reader's time zone then cannot move them. The text stands at an offset of a bound statement,
// whose constants the Reporter has tracked.
func WithOffsets(bound *syntax.Reporter, text string, offset int, zone string) string {
	var out strings.Builder
	copied, lexer := 0, sqllex.New(text)
	for t := lexer.Next(); t.Kind != sqllex.EOF; {
		first, end := t, t.End()
		for t = lexer.Next(); first.Kind == sqllex.String && t.Kind == sqllex.String; t = lexer.Next() { // It goes on in another line.
			end = t.End()
		}
		dt := bound.ConstantType(offset + first.Start)
		if dt == nil || first.Kind != sqllex.String {
			continue
		}
		if leaf, _ := coltype.Leaf(dt); !typecheck.HasZone(leaf) {
			continue
		}
		constant := text[first.Start:end]
		if fixed := inUTC(constant, dt, zone); fixed != "" && inUTC(constant, dt, "Asia/Tokyo") != inUTC(constant, dt, "America/Lima") {
			out.WriteString(text[copied:first.Start] + sqllex.QuoteString(fixed))
			copied = end
		}
	}
	return out.String() + text[copied:]
}

// inUTC reads a quoted constant in a time zone, and prints it in UTC. It returns "" for a
// word such as 'today', which has no fixed value.
func inUTC(constant string, dt arrow.DataType, zone string) string {
	_, n, err := querybind.ParseStored(constant)
	if err != nil {
		return ""
	}
	written := &planner.Literal{Value: n.GetAConst().GetSval().GetSval(), DataType: catalog.Text}
	printed, err := ir.Evaluate(&planner.Cast{Arg: typecheck.CastIn(zone, written, dt), DataType: catalog.Text})
	if err != nil {
		return ""
	}
	text, _ := printed.Value.(string)
	return text
}
