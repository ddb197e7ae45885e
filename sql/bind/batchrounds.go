package bind

import (
	"skein/catalog"
	"skein/planner"
)

// Rounds is like Batcher, but keeps the rows of the parameter sets apart, and so accepts RETURNING.
type Rounds struct{ batcher *Batcher }

// Rounds returns nil if the statement's sets must run one by one.
func (s *Bound) Rounds() *Rounds {
	if b := s.batcher(); b != nil {
		return &Rounds{b}
	}
	return nil
}

// Plan returns statements without parameters that do the work of the sets if they run in order. The last column of each
// Source is the index of the row's set, as a BIGINT.
//
// Sets with one key go to different rounds, in their order. With RETURNING, the statements yield all rows in the order of
// their sets.
func (r *Rounds) Plan(sets [][]*planner.Literal) (statements []Statement, _ error) {
	rounds, err := r.divide(sets)
	if err != nil {
		return nil, err
	}
	for _, rows := range rounds {
		for len(rows) > 0 {
			n := 0
			for size := 0; n < min(len(rows), maxBatchSets) && size <= maxBatchBytes; n++ {
				size += rowBytes(rows[n])
			}
			statement, err := r.batcher.statement(rows[:n], true)
			if err != nil {
				return nil, err
			}
			statements, rows = append(statements, statement), rows[n:]
		}
	}
	return statements, nil
}

// divide returns the numbered rows of each round.
func (r *Rounds) divide(sets [][]*planner.Literal) (rounds [][][]planner.Expr, _ error) {
	earliest := make(map[string]int, len(sets)) // the first round that may have a key again
	for i, set := range sets {
		row, key, err := r.batcher.row(set)
		if err != nil {
			return nil, err
		}
		round := earliest[string(key)]
		if r.batcher.returning != nil { // No set may overtake another.
			round = max(round, len(rounds)-1)
		}
		if round == len(rounds) {
			rounds = append(rounds, nil)
		}
		earliest[string(key)] = round + 1
		rounds[round] = append(rounds[round], append(row, &planner.Literal{Value: int64(i), DataType: catalog.BigInt}))
	}
	return rounds, nil
}
