package datesurvey

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/exec/scalar/dateorder"
	"skein/planner"
	"skein/sql/internal/querybind"
)

// Statement has the parts of a bound statement.
type Statement struct {
	Plans []planner.Node
	// Exprs are the expressions outside the plans, as in RETURNING. No query can read their values in advance.
	Exprs []planner.Expr
	// Unfilled has the tables that the statement itself fills, as a WITH query with RETURNING does.
	Unfilled []*catalog.Table
	// IsQuery says that the statement keeps nothing in a table or a file.
	IsQuery bool
	// MayDefer says that the caller can undo the statement, and bind it again.
	MayDefer bool
	// IsOnlyPlanned says that the statement does not run, and so needs no survey.
	IsOnlyPlanned bool
}

// hasLastingEffect reports whether a second run would repeat something that the failure of the first does not undo.
func (st *Statement) hasLastingEffect() bool {
	if st.IsQuery {
		return slices.ContainsFunc(st.Plans, planner.ChangesState)
	}
	return slices.ContainsFunc(st.Plans, planner.ChangesMoreThanSequences)
}

// IsDeferred reports whether Settle has left a cast that may fail with sqlstate.AmbiguousText, or would if its
// statement ran.
func (s *Survey) IsDeferred() bool { return s.isDeferred }

// Settle decides how all casts in a statement read their texts. It defers the surveys if it can, because most columns
// need none.
func (s *Survey) Settle(st Statement) error {
	s.unfilled, s.stores = st.Unfilled, !st.IsQuery
	var dates []*cast
	var numbers []numberCast
	for _, plan := range st.Plans {
		dates = append(dates, s.openCasts(plan)...)
		numbers = append(numbers, s.numberCasts(plan)...)
	}
	outside := s.castsOutsidePlans(st.Exprs)
	if len(dates)+len(numbers)+len(outside) == 0 {
		return nil
	}
	if st.IsOnlyPlanned {
		s.isDeferred = len(numbers) > 0 || slices.ContainsFunc(dates, s.canWait)
		return nil
	}
	if st.MayDefer && s.binder.IsOpen(compat.DayFirstDates) && !st.hasLastingEffect() {
		return s.deferSurveys(slices.Concat(dates, outside), numbers)
	}
	for _, c := range dates {
		if _, err := s.decide(c); err != nil {
			return err
		}
	}
	for _, c := range outside {
		s.noteUnsurveyed(c)
	}
	for _, c := range numbers {
		if err := s.noteMisreadNumbers(c); err != nil {
			return err
		}
	}
	return nil
}

// deferSurveys makes casts fail with sqlstate.AmbiguousText where they need a survey.
func (s *Survey) deferSurveys(dates []*cast, numbers []numberCast) error {
	var waiting []*cast
	for _, c := range dates {
		if s.canWait(c) {
			waiting = append(waiting, c)
		} else if _, err := s.decide(c); err != nil {
			return err
		}
	}
	// The casts change only now, because the query of a survey may contain one of them.
	for _, c := range waiting {
		c.rewrite.Set(dateorder.Pending)
	}
	for _, c := range numbers {
		c.deferSurvey()
	}
	s.isDeferred = len(waiting)+len(numbers) > 0
	return nil
}

// canWait reports whether a cast needs a survey, and can do without one until it meets an ambiguous date.
func (s *Survey) canWait(c *cast) bool {
	isGiven := c.rewrite.IsChosen || s.givenOrder(c.sources) != ""
	isDecided := slices.Contains(s.decided, c.rewrite)
	return !isGiven && !isDecided && !slices.ContainsFunc(c.sources, s.isIndexed)
}

// castsOutsidePlans returns the casts in some expressions whose order the session has not chosen.
func (s *Survey) castsOutsidePlans(exprs []planner.Expr) (all []*cast) {
	visit := func(e planner.Expr, _ site) {
		call, ok := e.(*planner.Call)
		if !ok {
			return
		}
		if rewrite := s.binder.Types.Dates.Open(call); rewrite != nil && !rewrite.IsChosen {
			all = append(all, &cast{rewrite: rewrite, subject: subjectOfExpr(call.Args[0])})
		}
	}
	for _, e := range exprs {
		eachOperand(e, site{}, visit)
	}
	return all
}

// noteUnsurveyed gives the notice of a cast whose values are not all known. It needs none unless the statement has met an
// ambiguous date.
func (s *Survey) noteUnsurveyed(c *cast) {
	if s.binder.Session.MetAmbiguousText {
		querybind.Notice(s.binder.Resolver, dateorder.UnsurveyedNotice(c.subject))
	}
}
