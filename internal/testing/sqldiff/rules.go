package sqldiff

import (
	"context"
	"fmt"

	"skein/internal/testing/compare"
)

// appliedRules lists the planner rules that change the plan of a query.
func (p Pair) appliedRules(ctx context.Context, q *Query) ([]string, error) {
	rows, err := p.Skein.Query(ctx, "EXPLAIN (RULES) "+q.SQL(Skein))
	rules := make([]string, len(rows))
	for i, row := range rows {
		rules[i] = fmt.Sprint(row[0])
	}
	return rules, err
}

// askWithout runs a query on Skein with a planner rule off, or with all rules if rule is "".
func (p Pair) askWithout(ctx context.Context, q *Query, rule string) (compare.Rows, error) {
	if rule == "" {
		return p.ask(ctx, q)
	}
	if err := p.Skein.Exec(ctx, disable(rule)); err != nil {
		return nil, err
	}
	rows, err := p.ask(ctx, q)
	if err := p.Skein.Exec(ctx, "RESET disabled_rules"); err != nil {
		return nil, err
	}
	return rows, err
}

func disable(rule string) string { return "SET disabled_rules = '" + rule + "'" }
