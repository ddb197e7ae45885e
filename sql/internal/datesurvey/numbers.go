package datesurvey

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/exec/scalar/numbermarks"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
)

// numberCast is a cast from text to a number that may misread 1.234 without failing on the 1.234,5 in another row.
// It is a TRY_CAST, or sees only some rows.
type numberCast struct {
	text    *planner.Expr // the cast's operand, in its place
	sources []source
}

// numberCasts returns those of a plan. It returns none if the plan has a security barrier, because a cast in a policy
// would reveal something about hidden rows.
func (s *Survey) numberCasts(root planner.Node) (all []numberCast) {
	applies := s.binder.Semantics.Has(semantics.DuckDBExpressions) && s.binder.Types.Dates.Varies && s.canQuery()
	if !applies || !s.binder.IsOpen(compat.DayFirstDates) || has[*planner.Barrier](root) {
		return nil
	}
	eachExpr(root, reach{}, func(e planner.Expr, at site) {
		text := parsedText(e)
		if text == nil || !sqltype.IsNumber(e.Type()) {
			return
		}
		_, isStrict := e.(*planner.Cast)
		evidence := &planner.Call{Func: numbermarks.EvidenceFunc, Args: []planner.Expr{*text}, DataType: catalog.Integer, Null: true}
		sources := slices.DeleteFunc(s.sources(source{node: at.input, value: at.bound(evidence), reach: at.reach}), func(from source) bool {
			return isStrict && !from.partial || !s.isUnprofiledText(from)
		})
		if len(sources) > 0 {
			all = append(all, numberCast{text, sources})
		}
	})
	return all
}

// isUnprofiledText reports whether a source is the text of a table, a frame or a file whose reader has no notice for it.
// It leaves out text that the statement derives from other types or edits, and columns with an index on an expression,
// which a changed cast could not use.
func (s *Survey) isUnprofiledText(from source) bool {
	scan, ok := from.node.(*planner.Scan)
	if !ok || scan.Table.System {
		return false
	}
	isOtherType := func(e planner.Expr) bool {
		_, isCast := e.(*planner.Cast)
		_, isColumn := e.(*planner.Column)
		return isCast || isColumn && !sqltype.IsText(e.Type())
	}
	readsColumn := len(planner.ColumnsOf(from.value, len(scan.Projection))) > 0
	isDerived := planner.ContainsExpr(from.value, isOtherType) || editsText(from.value)
	return readsColumn && !isDerived && len(from.indexes()) == 0 && len(s.marks(from, querybind.NumberDoubtKey)) == 0
}

// deferSurvey makes the cast fail with sqlstate.AmbiguousText if it may misread a number.
func (c numberCast) deferSurvey() {
	text, check := *c.text, numbermarks.CheckAllFunc
	if slices.ContainsFunc(c.sources, func(from source) bool { return from.partial }) {
		check = numbermarks.CheckSomeFunc
	}
	if call, ok := text.(*planner.Call); ok && call.Func == check { // Several parts of a plan share the cast.
		return
	}
	*c.text = &planner.Call{Func: check, Args: []planner.Expr{text}, DataType: text.Type(), Null: text.Nullable()}
}

// noteMisreadNumbers surveys the sources of a cast, and gives a notice for each in which a point is no decimal mark.
func (s *Survey) noteMisreadNumbers(c numberCast) error {
	for _, from := range c.sources {
		found, err := s.numberEvidence(from)
		if err != nil {
			return err
		}
		if found.IsMisread() {
			querybind.Notice(s.binder.Resolver, numbermarks.MisreadNotice(subjectOf([]source{from})))
		}
	}
	return nil
}

// numberEvidence reads the values of a source until they rule out a misread number.
func (s *Survey) numberEvidence(from source) (found numbermarks.Evidence, err error) {
	add := func(bits int32) { found |= numbermarks.Evidence(bits) }
	if from.isLookup() && from.selected != nil {
		hasAll, err := s.search(from.selected.node, []planner.Expr{from.selected.value}, 0, add)
		if err != nil || hasAll && !found.HasAmbiguous() {
			return found, err
		}
	}
	values := []planner.Expr{from.value}
	hasAll, err := s.search(from.node, values, sampleRows, add)
	// Most columns are integers, and a second scan would double the cost of their cast.
	isUnsuspicious := found == 0 && !s.binder.Session.MetAmbiguousText
	if err != nil || hasAll || found.ShowsDecimalPoint() || isUnsuspicious {
		return found, err
	}
	_, err = s.search(from.node, values, 0, add)
	return found, err
}
