package dateorder

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

// The functions that plans may have once compat.DayFirstDates is open.
const (
	// RewriteFunc takes a text and an Order, and returns the result of Order.Append.
	RewriteFunc = "month_first"
	// EvidenceFunc returns the Evidence of a text.
	EvidenceFunc = "date_evidence"
)

func init() {
	scalar.Register(&scalar.Function{
		Name: RewriteFunc, Internal: true, Gate: compat.DayFirstDates, Doc: "A text with the month of its date first.",
		Overloads: []scalar.Overload{scalar.TextForm(rewrite, scalar.Text, scalar.Text)},
	})
	scalar.Register(&scalar.Function{
		Name: EvidenceFunc, Internal: true, Total: true, Gate: compat.DayFirstDates, Doc: "What a text shows about the order of day and month.",
		Overloads: []scalar.Overload{{
			Params: []scalar.Kind{scalar.Text}, Result: scalar.Returns(catalog.Integer),
			Make: func(*kernel.CallSite) (kernel.Func, error) {
				return kernel.PerText(func(text []byte) (int32, error) { return int32(EvidenceOf(text)), nil }), nil
			},
		}},
	})
}

func rewrite(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	text := args[0].BytesAt(i)
	if startsWithYear(text) {
		return append(dst, text...), nil
	}
	return named(args[1].BytesAt(i)).Append(dst, text)
}

// named converts the name of an order without an allocation.
func named(name []byte) Order {
	for _, o := range [...]Order{DMY, MDY, YMD, Unclear} {
		if string(name) == string(o) {
			return o
		}
	}
	return Auto
}

// Replacement returns the arguments of regexp_replace that stand for RewriteFunc while the gate is closed. They cover
// dates at the start of a text. A date that the order cannot read fails in the cast.
func (o Order) Replacement() (pattern, replacement string) {
	const anyDate = `^\s*(\d\d?)([-/.]\s*)(\d\d?)([-/.]\s*)(\d+)`
	switch o {
	case Auto:
		return `^\s*(\d\d?)(\.\s*)(\d\d?)(\.\s*)(\d+)`, `\3\2\1\4\5`
	case DMY:
		return anyDate, `\3\2\1\4\5`
	case YMD:
		return anyDate, `\3\2\5\4\1`
	case Unclear:
		return anyDate, `unclear order of day and month in \1\2\3\4\5`
	}
	return anyDate, `\1\2\3\4\5`
}

// LeadingDate is the pattern of regexp_replace that stands for EvidenceFunc while the gate is closed. Its group is the
// date at the start of a text, or empty.
const LeadingDate = `(?s)^\s*(\d\d?[-/.]\s*\d\d?[-/.]\s*\d+)?.*$`
