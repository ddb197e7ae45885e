package rewrite

import (
	"skein/planner/internal/logical"
	"skein/sqlstate"
)

const (
	// maxPlanTerms bounds the total ExprSize of a tree.
	maxPlanTerms = 1 << 22
	// maxPlanColumns bounds the sum of the output columns of all nodes of a tree.
	maxPlanColumns = 1 << 22
	// maxExprDepth keeps an encoded expression within the 10,000 levels that
	// protobuf decodes. An operator takes two levels, a CASE three.
	maxExprDepth = 4096
)

// planSize returns the total ExprSize of a tree, or 54000 above a limit.
// Rows of Values are data and do not count.
func planSize(n logical.Node) (int, error) {
	size := 0
	if _, data := n.(*logical.Values); !data {
		for _, e := range logical.NodeExprs(n) {
			if logical.ExprDepth(e) > maxExprDepth {
				return 0, sqlstate.New(sqlstate.ProgramLimitExceeded, "an expression is more than %d operators deep", maxExprDepth).
					WithHint("Compute its inner parts in a subquery in FROM.")
			}
			if size += logical.ExprSize(e); size > maxPlanTerms {
				return 0, planTooLarge()
			}
		}
	}
	for _, in := range n.Inputs() {
		below, err := planSize(in)
		if err != nil {
			return 0, err
		}
		if size += below; size > maxPlanTerms {
			return 0, planTooLarge()
		}
	}
	return size, nil
}

// checkColumns refuses a tree above maxPlanColumns: every operator gets a schema.
func checkColumns(root logical.Node) error {
	columns := 0
	logical.MapNodes(root, func(n logical.Node) logical.Node {
		columns += logical.OutputWidth(n)
		return n
	})
	if columns > maxPlanColumns {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the operators of the plan have %d columns in all, the limit is %d", columns, maxPlanColumns).
			WithHint("Select fewer columns, or use fewer joins and windows.")
	}
	return nil
}

func planTooLarge() error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the expressions of the plan have more than %d terms", maxPlanTerms).
		WithHint("Split the statement, or compute repeated parts in a WITH query AS MATERIALIZED.")
}
