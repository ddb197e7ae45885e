// Package datesurvey finds the order of day and month for the casts from text in a bound statement.
//
// A single value such as 03/04/2024 does not show its order, but another value of its column may. A survey is a query
// that reads that column, and returns the distinct dateorder.Evidence of its values.
//
// A number such as 1.234 gets a notice in the same way, if its column shows that a point separates thousands.
//
// Most columns have no such value, so the survey is deferred: the statement first runs with casts that fail on one. Only
// then does the gateway bind it again, with a survey.
package datesurvey

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/eval"
	"skein/internal/exec/scalar/dateorder"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/typecheck"
)

// Survey examines the plans of one statement.
type Survey struct {
	binder     *querybind.Binder
	unfilled   []*catalog.Table // see Statement
	stores     bool             // the statement keeps what it converts, in a table or a file
	commons    []*planner.Common
	known      []finding
	decided    []*typecheck.DateRewrite
	deciding   []*typecheck.DateRewrite // whose surveys are being bound, innermost last
	isDeferred bool
}

// cast is a cast to a date whose order is open. A plan may have copies of it in several places.
type cast struct {
	rewrite *typecheck.DateRewrite
	sources []source
	subject string // for notices
	isTry   bool
}

// New returns a Survey for the statement of a binder.
func New(b *querybind.Binder) *Survey {
	return &Survey{binder: b}
}

// Decide surveys the casts in a plan, sets their orders, and gives notices of what it has guessed. It returns the last
// order that it has set, or "".
func (s *Survey) Decide(root planner.Node) (order dateorder.Order, err error) {
	for _, c := range s.openCasts(root) {
		if order, err = s.decide(c); err != nil {
			return "", err
		}
	}
	return order, nil
}

// openCasts takes note of a plan, and returns its casts whose order may still change.
func (s *Survey) openCasts(root planner.Node) []*cast {
	if with, ok := root.(*planner.With); ok {
		s.commons = append(s.commons, with.Commons...)
	}
	s.noteDoubts(root)
	if !s.binder.Types.Dates.HasOpen() || !s.canQuery() {
		return nil
	}
	return s.casts(root)
}

func (s *Survey) canQuery() bool {
	return s.binder.Env.Session.Survey != nil && s.binder.Resolver.Denied() == nil
}

// common returns the plan of a common table, or nil if no plan of the statement has defined it.
func (s *Survey) common(id planner.CommonID) planner.Node {
	for _, c := range s.commons {
		if c.ID == id {
			return c.Input
		}
	}
	return nil
}

func (s *Survey) casts(root planner.Node) (all []*cast) {
	dates := &s.binder.Types.Dates
	eachExpr(root, reach{}, func(e planner.Expr, at site) {
		call, ok := e.(*planner.Call)
		if !ok || dates.Open(call) == nil {
			return
		}
		i := slices.IndexFunc(all, func(c *cast) bool { return c.rewrite == dates.Open(call) })
		if i < 0 {
			i, all = len(all), append(all, &cast{rewrite: dates.Open(call), isTry: strings.HasPrefix(call.Func, eval.TryPrefix)})
		}
		evidence := at.bound(dates.Evidence(call.Args[0]))
		all[i].sources = append(all[i].sources, s.sources(source{node: at.input, value: evidence, reach: at.reach})...)
	})
	for _, c := range all {
		c.subject = subjectOf(c.sources)
	}
	return all
}

func (from source) hasManyFiles() bool {
	scan, ok := from.node.(*planner.Scan)
	return ok && scan.Files != nil && len(scan.Files.Files) > 1
}

// subjectOf names the first column of some sources.
func subjectOf(sources []source) string {
	for _, from := range sources {
		fields := planner.OutputFields(from.node)
		if columns := planner.ColumnsOf(from.value, len(fields)); len(columns) > 0 {
			return fmt.Sprintf("column %q", fields[columns[0]].Name)
		}
	}
	return "a text"
}

// subjectOfExpr names a column that an expression reads.
func subjectOfExpr(e planner.Expr) string {
	subject := "a text"
	eachOperand(e, site{}, func(e planner.Expr, _ site) {
		if column, ok := e.(*planner.Column); ok && column.Name != "" {
			subject = fmt.Sprintf("column %q", column.Name)
		}
	})
	return subject
}

func (s *Survey) decide(c *cast) (dateorder.Order, error) {
	if slices.Contains(s.deciding, c.rewrite) { // The survey of a cast in VALUES reads the node that has the cast.
		return c.rewrite.Order, nil
	}
	s.deciding = append(s.deciding, c.rewrite)
	defer func() { s.deciding = s.deciding[:len(s.deciding)-1] }()
	s.decided = append(s.decided, c.rewrite)
	if given := s.givenOrder(c.sources); given != "" {
		c.rewrite.Set(given)
		return given, nil
	}
	if c.rewrite.IsChosen {
		return c.rewrite.Order, nil
	}
	var all dateorder.Evidence
	isWhole := true
	for _, from := range c.sources {
		found, err := s.evidence(from)
		if err != nil {
			return "", err
		}
		all |= found.evidence
		isWhole = isWhole && found.isSufficient
	}
	order := all.Order()
	// A condition may keep the dates of the other order away from the cast. If it does not, the cast fails on them.
	isPartial := slices.ContainsFunc(c.sources, func(from source) bool { return from.partial })
	switch {
	case order == dateorder.Unclear && isPartial && !c.isTry:
		order = dateorder.Auto
	case all.IsMixed() && c.isTry: // One mistyped date must not turn the whole column into NULL.
		order = dateorder.Auto
	}
	c.rewrite.Set(order)
	notices := all.Notices
	if slices.ContainsFunc(c.sources, source.hasManyFiles) {
		notices = all.FilesNotices
	}
	texts := notices(c.subject, order)
	for _, text := range texts {
		querybind.Notice(s.binder.Resolver, text)
	}
	if !isWhole && texts == nil && !all.ConfirmsAuto() {
		s.noteUnsurveyed(c)
	}
	return order, nil
}

// givenOrder returns the order in the option date_format of the files that are the only source, or "".
func (s *Survey) givenOrder(sources []source) dateorder.Order {
	if len(sources) != 1 {
		return ""
	}
	return dateorder.Order(cmp.Or(s.marks(sources[0], querybind.DateOrderKey)...))
}

// marks returns the values that a key has in the metadata of the text columns of files that a source reads.
func (s *Survey) marks(from source, key string) (marks []string) {
	scan, ok := from.node.(*planner.Scan)
	if !ok {
		return nil
	}
	fields := planner.OutputFields(scan)
	for _, i := range planner.ColumnsOf(from.value, len(fields)) {
		if mark := s.binder.Files.Mark(scan, i, key); mark != "" && fields[i].Type.ID() == arrow.STRING {
			marks = append(marks, mark)
		}
	}
	return marks
}
