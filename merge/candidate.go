package merge

import "cmp"

// Candidate is a row that is ranked by one score. Tablet and RowID identify the row and
// break ties.
//
// If the unsent rows of tablet t have scores of at most s, the bound of its [Page] is
// Candidate{Score: s, Tablet: t}. No unsent row ranks before it, because its RowID is 0.
type Candidate struct {
	Score  uint64 // order-preserving encoding of the score; higher is better
	Tablet uint64 // tablet that holds the row
	RowID  uint64 // id of the row in the tablet
}

// Compare orders candidates best first: by score descending, then by tablet ascending,
// then by row id ascending.
func Compare(a, b Candidate) int {
	return cmp.Or(cmp.Compare(b.Score, a.Score), cmp.Compare(a.Tablet, b.Tablet), cmp.Compare(a.RowID, b.RowID))
}
