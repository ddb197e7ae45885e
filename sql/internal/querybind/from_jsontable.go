package querybind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/ir"
)

// jsonTableEntry binds the document and the variables of JSON_TABLE over the columns of s.
func (b *Binder) jsonTableEntry(t *pgquery.JsonTable, s *Scope) (*functionEntry, error) {
	table, operands, err := b.Scalar.json(&ExprContext{Scope: s, Clause: "JSON_TABLE", Subqueries: true}).Table(t)
	if err != nil {
		return nil, err
	}
	columns := b.Scalar.json(&ExprContext{Scope: &Scope{}, Clause: "JSON_TABLE", noColumns: "a DEFAULT of JSON_TABLE"})
	return &functionEntry{
		syntax: &pgquery.RangeFunction{Alias: t.Alias}, rel: &Relation{Alias: "json_table", Location: t.Location}, values: operands, sets: true,
		expand: func(input planner.Node, operands []planner.Expr, outer bool) (planner.Node, []Target, error) {
			p, err := columns.TableRows(table, input, operands, outer)
			if err != nil {
				return nil, nil, err
			}
			var targets []Target
			for i := ir.Width(input); i < len(p.Exprs); i++ {
				targets = append(targets, Target{p.Exprs[i], p.Names[i]})
			}
			return p.Input, targets, nil
		},
	}, nil
}
