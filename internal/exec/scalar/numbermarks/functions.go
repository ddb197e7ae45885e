package numbermarks

import (
	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// The functions that plans may have once compat.DayFirstDates is open.
const (
	// CheckSomeFunc returns its text, for a cast of some rows. It fails with sqlstate.AmbiguousText for a number such as 1.234.
	CheckSomeFunc = "unambiguous_number"
	// CheckAllFunc is that for a cast of all rows. It fails for a number such as 1.234,5, which fewer columns have.
	CheckAllFunc = "ungrouped_number"
	// EvidenceFunc returns the Evidence of a text.
	EvidenceFunc = "number_evidence"
)

func init() {
	scalar.Register(&scalar.Function{
		Name: CheckSomeFunc, Internal: true, Total: true, Gate: compat.DayFirstDates, Doc: "A text, unless its point may separate thousands.",
		Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Text}, Result: scalar.Returns(catalog.Text), Make: scalar.Plain(checkSome)}},
	})
	scalar.Register(&scalar.Function{
		Name: CheckAllFunc, Internal: true, Total: true, Gate: compat.DayFirstDates, Doc: "A text, unless it shows that a point separates thousands.",
		Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Text}, Result: scalar.Returns(catalog.Text), Make: scalar.Plain(checkAll)}},
	})
	scalar.Register(&scalar.Function{
		Name: EvidenceFunc, Internal: true, Total: true, Gate: compat.DayFirstDates, Doc: "What a text shows about the decimal mark.",
		Overloads: []scalar.Overload{{
			Params: []scalar.Kind{scalar.Text}, Result: scalar.Returns(catalog.Integer),
			Make: func(*kernel.CallSite) (kernel.Func, error) {
				return kernel.PerText(func(text []byte) (int32, error) { return int32(EvidenceOf(text)), nil }), nil
			},
		}},
	})
}

// checkAll is the kernel of CheckAllFunc.
func checkAll(f *kernel.Frame) error {
	texts := f.Args[0]
	if isFlat := texts.Dict == nil && !texts.Const; isFlat && f.Sel == nil && arePlain(texts.Data, texts.Offsets[:f.N+1]) {
		return scalar.Identity(f)
	}
	for _, row := range f.Rows() {
		if text := texts.BytesAt(int(row)); !isPlain(text) && EvidenceOf(text) == pointGroups {
			return surveyError()
		}
	}
	return scalar.Identity(f)
}

// checkSome is the kernel of CheckSomeFunc. A batch that shows the decimal point itself needs no survey.
func checkSome(f *kernel.Frame) error {
	if !hasAmbiguous(f) {
		return scalar.Identity(f)
	}
	for text := range f.LiveTexts(0) {
		if EvidenceOf(text).ShowsDecimalPoint() {
			return scalar.Identity(f)
		}
	}
	return surveyError()
}

func hasAmbiguous(f *kernel.Frame) bool {
	texts := f.Args[0]
	for _, row := range f.Rows() {
		if text := texts.BytesAt(int(row)); mayEndInGroup(text) && EvidenceOf(text) == ambiguous {
			return true
		}
	}
	return false
}

func surveyError() error {
	return sqlstate.New(sqlstate.AmbiguousText, "a cast has met a number whose point may separate thousands").
		WithHint("Remove or convert the marks with replace().")
}
