package bind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/querybind"
)

func init() {
	register((*binder).selectOrInto)
}

// Query is a SELECT or VALUES statement, or a statement that describes or lists objects.
type Query struct {
	Node planner.Node
	// Schema is the result schema that the client receives, and that the stream must have. It does not change when
	// parameters get values, although Node's nullability may become stricter.
	Schema *arrow.Schema
	// Copy is the format of the rows of COPY TO STDOUT. It is nil for other statements.
	Copy *CopyFormat

	output *querybind.Output // nil unless the statement is a SELECT or VALUES
}

func (*Query) explainable() {}

func (q *Query) substitute(s *substitution) (Statement, error) {
	node, err := s.node(q.Node)
	return &Query{Node: node, Schema: q.Schema, Copy: q.Copy}, err
}

func (b *binder) query(s *pgquery.SelectStmt) (*Query, error) {
	out, err := b.SelectStmt(s, nil)
	if err != nil {
		return nil, err
	}
	if len(out.Fields) == 0 {
		return nil, b.Unsupported(-1, "a SELECT without output columns")
	}
	return &Query{Node: b.Build.WithCTEs(out.Node), Schema: arrow.NewSchema(out.Fields, nil), output: out}, nil
}
