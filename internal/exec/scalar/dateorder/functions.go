package dateorder

import (
	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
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
		Name: RewriteFunc, Internal: true, Total: true, Gate: compat.DayFirstDates, Doc: "A text with the month of its date first.",
		Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Text), Make: scalar.Plain(rewrite)}},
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

// rewrite is the kernel of RewriteFunc. It does not copy a batch that needs no change.
func rewrite(f *kernel.Frame) error {
	texts, orders, rows := f.Args[0], f.Args[1], f.Rows()
	for len(rows) > 0 && startsWithYear(texts.BytesAt(int(rows[0]))) {
		rows = rows[1:]
	}
	if len(rows) == 0 {
		return scalar.Identity(f)
	}
	order := named(orders.BytesAt(int(rows[0]))) // It is a constant.
	if order == Pending {
		var found Evidence
		for _, row := range rows {
			found |= EvidenceOf(texts.BytesAt(int(row)))
		}
		switch {
		case found.has(notAuto), found.NeedsColumn() && !showsUsualOrder(f, found):
			return pendingError()
		case !found.has(notMDY):
			return scalar.Identity(f)
		}
		order = Auto
	}
	return f.Text(func(dst []byte, i int) ([]byte, error) { return order.Append(dst, texts.BytesAt(i)) })
}

// showsUsualOrder reports whether the texts of a frame, whose evidence is given, need no survey. The entries of a
// dictionary may contradict that order, but only a live row can show it.
func showsUsualOrder(f *kernel.Frame, found Evidence) bool {
	if !found.speaksForItself() {
		return false
	}
	for text := range f.LiveTexts(0) {
		if EvidenceOf(text).ConfirmsAuto() {
			return true
		}
	}
	return false
}

// pendingError quotes no value, because the row may be one that the user must not see.
func pendingError() error {
	return sqlstate.New(sqlstate.AmbiguousText, "a cast has met a date whose order of day and month depends on its column").
		WithHint("%s, and strptime takes a format.", decides)
}

// named converts the name of an order without an allocation.
func named(name []byte) Order {
	for _, o := range [...]Order{DMY, MDY, YMD, Unclear, Pending} {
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
		return `^\s*(\d\d?)(\.\s*)(0?\d|1[0-2])(\.\s*)(\d+)`, `\3\2\1\4\5`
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
