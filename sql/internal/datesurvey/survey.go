// Package datesurvey finds the order of day and month for the casts from text in a bound statement.
//
// A single value such as 03/04/2024 does not show its order, but another value of its column may. So before the statement
// runs, a query reads the column that each cast reads, and returns the distinct dateorder.Evidence of its values.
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
	// Unfilled has the tables that the statement itself fills, as a WITH query with RETURNING does.
	Unfilled []*catalog.Table
	// Stores says that the statement keeps what it converts, in a table or a file.
	Stores bool

	binder  *querybind.Binder
	commons []*planner.Common
	known   []finding
}

// finding is the evidence of a source.
type finding struct {
	source
	evidence dateorder.Evidence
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

// Decide sets the orders of the casts in a plan, and gives notices of what it has guessed. It returns the last order
// that it has set, or "".
func (s *Survey) Decide(root planner.Node) (order dateorder.Order, err error) {
	if with, ok := root.(*planner.With); ok {
		s.commons = append(s.commons, with.Commons...)
	}
	s.noteDoubts(root)
	if !s.binder.Types.Dates.HasOpen() || s.binder.Env.Session.Survey == nil || s.binder.Resolver.Denied() != nil {
		return "", nil
	}
	for _, c := range s.casts(root) {
		if order, err = s.decide(c); err != nil {
			return "", err
		}
	}
	return order, nil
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
		all[i].sources = append(all[i].sources, s.sources(source{at.input, evidence, at.reach})...)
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

func (s *Survey) decide(c *cast) (dateorder.Order, error) {
	if given := s.givenOrder(c.sources); given != "" {
		c.rewrite.Set(given)
		return given, nil
	}
	if c.rewrite.IsChosen {
		return c.rewrite.Order, nil
	}
	var all dateorder.Evidence
	for _, from := range c.sources {
		found, err := s.evidence(from, c.isTry)
		if err != nil {
			return "", err
		}
		all |= found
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
	for _, text := range notices(c.subject, order) {
		querybind.Notice(s.binder.Resolver, text)
	}
	return order, nil
}

// evidence returns what the values of a source show. It reads a sample first, and all values if needsAll says so.
func (s *Survey) evidence(from source, isTry bool) (found dateorder.Evidence, err error) {
	for _, known := range s.known {
		if known.node == from.node && planner.EqualExpr(known.value, from.value) {
			return known.evidence, nil
		}
	}
	add, values := func(e dateorder.Evidence) { found |= e }, []planner.Expr{from.value}
	limit := sampleRows(from.node)
	if isTry && !from.partial { // TRY_CAST would hide the failure on a later date in another order.
		limit = 0
	}
	sampled, err := s.search(from.node, values, limit, add)
	isComplete := limit == 0 || sampled < limit
	if err == nil && !isComplete && s.needsAll(from, found, isTry) {
		isComplete = true
		_, err = s.search(from.node, values, 0, add)
	}
	if err != nil {
		return 0, err
	}
	if scan, ok := from.node.(*planner.Scan); ok && found.IsOpen() {
		hints, err := s.hints(scan, from.value)
		if err != nil {
			return 0, err
		}
		found = found.With(hints)
	}
	if isComplete {
		s.known = append(s.known, finding{from, found})
	}
	return found, nil
}

// needsAll reports whether the values after a sample must be read.
func (s *Survey) needsAll(from source, sample dateorder.Evidence, isTry bool) bool {
	storesAll := s.Stores && !from.partial
	plan, _ := s.selfContained(from.node)
	switch scan, isScan := from.node.(*planner.Scan); {
	case from.isLookup(), mayBeEndless(plan) && !storesAll:
		return false
	case sample.ShowsMonthFirst(): // A cast fails on a later date in another order.
		return isTry
	case sample != 0:
		return true
	case !isScan || from.partial:
		return false
	default: // Such dates may follow ISO dates. A table's column is cheap to search, but an expression or a file is not.
		return storesAll || scan.Files == nil && isOfColumn(from.value)
	}
}

// isOfColumn reports whether an expression is the evidence of a plain column.
func isOfColumn(evidence planner.Expr) bool {
	call, ok := evidence.(*planner.Call)
	if ok && call.Func == dateorder.EvidenceFunc {
		_, ok = call.Args[0].(*planner.Column)
		return ok
	}
	return false
}

// The sizes of samples. A query of a table may be a lookup of one row, whereas a file is read at length.
const (
	tableSample = 10_000
	fileSample  = 200_000
)

// sampleRows returns how many values a sample of a node has, or 0 if the node is known to have no more.
func sampleRows(n planner.Node) int64 {
	scan, ok := n.(*planner.Scan)
	switch {
	case !ok || scan.Files == nil:
		return tableSample
	case scan.Files.Stats.Rows > 0 && scan.Files.Stats.Rows <= fileSample:
		return 0
	}
	return fileSample
}

// hints returns what the other columns of a file or a frame show. Those of a table may come from anywhere.
func (s *Survey) hints(scan *planner.Scan, own planner.Expr) (hints dateorder.Evidence, err error) {
	isCopiedFrame := scan.Files == nil && scan.Table.Temporary != nil
	if !isCopiedFrame && (scan.Files == nil || scan.Files.Redacted) {
		return 0, nil
	}
	var others []planner.Expr
	schema := scan.Schema()
	surveyed := planner.ColumnsOf(own, schema.NumFields())
	for i, f := range schema.Fields() {
		isUnreadable := scan.Files != nil && slices.Contains(scan.Files.Unreadable, scan.Projection[i])
		switch {
		case dateorder.IsDated(f.Type):
			hints |= dateorder.Showing(dateorder.Order(s.binder.Files.Mark(scan, i, querybind.DateOrderKey)))
		case f.Type.ID() == arrow.STRING && !isUnreadable && !slices.Contains(surveyed, i):
			others = append(others, s.binder.Types.Dates.Evidence(planner.ColumnOf(schema, i)))
		}
	}
	if len(others) > 0 {
		_, err = s.search(scan, others, 0, func(e dateorder.Evidence) { hints |= e.Hint() })
	}
	return hints, err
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
