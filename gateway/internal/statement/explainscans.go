package statement

import (
	"context"
	"encoding/json"

	"skein/gateway/internal/compiler"
	"skein/internal/files/frames"
	"skein/planner"
	"skein/sql/bind"
)

// temporaryScan is an element of the result of EXPLAIN (SCANS).
type temporaryScan struct {
	Table string `json:"table"`
	*frames.ScanNeeds
}

// explainScans returns a JSON array with the rows that a statement needs of each temporary table. A client can then upload
// only those rows of a dataset. The answer must hold for a later execution on other rows, so the plan has no statistics
// and does not know the time. Where no such answer exists, the result is null.
func explainScans(ctx context.Context, e *Executor, st *compiler.Statement, set []*planner.Literal) ([]string, error) {
	unknown := []string{"null"}
	timeless, ok := st.Bound.AtAnyTime()
	hasReadRows := st.HasReadRows
	maySurveyAllRows := st.Bound.DefersSurvey
	if !ok || hasReadRows || maySurveyAllRows {
		return unknown, nil
	}
	bound, err := timeless.Substitute(set)
	if err != nil {
		return nil, err
	}
	query := onlyQuery(bound.Statement.(*bind.Explain).Statement)
	if query == nil {
		return unknown, nil
	}
	root, err := planner.OptimizeContext(e.state.Context(ctx), query, e.cluster.Current().WithoutStatistics())
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(appendTemporaryScans([]temporaryScan{}, root))
	return []string{string(text)}, err
}

// onlyQuery returns the plan that has all scans of a statement, or nil if other clauses may have subqueries.
func onlyQuery(s bind.Statement) planner.Node {
	switch s := s.(type) {
	case *bind.Query:
		return s.Node
	case *bind.CreateTableAs:
		if s.Steps() == nil {
			return s.Source
		}
	case *bind.Insert:
		if s.Conflict == nil && s.Returning == nil {
			return s.Source
		}
	}
	return nil
}

func appendTemporaryScans(list []temporaryScan, n planner.Node) []temporaryScan {
	if scan, ok := n.(*planner.Scan); ok && scan.Files == nil && scan.Table.Temporary != nil {
		list = append(list, temporaryScan{scan.Table.Name, frames.NeedsOfTable(scan)})
	}
	for _, input := range n.Inputs() {
		list = appendTemporaryScans(list, input)
	}
	return list
}
