package parse

import (
	"strings"

	"skein/internal/base/sqllex"
	"skein/sql/internal/dialect"
)

// The grammar nests a chain of unions one level deeper for each branch. A union is
// associative, so the scanner puts the later branches of a long chain into brackets.
const (
	plainBranches = 128 // at the start of a chain, without brackets
	groupBranches = 64  // in one pair of brackets
	unionLevels   = 2   // the levels that one set operator adds to the nesting
)

// unionChain tracks the set operators within one pair of brackets.
type unionChain struct {
	operators int
	joins     int  // the most levels of joins in an earlier branch
	levels    int  // the levels that the operators and those joins add to the nesting
	all       bool // the open group is joined by UNION ALL
	branches  int  // of the open group, with the current one; 0 if there is no group
	start     int  // the offset of the group's first branch
}

// setOperator accounts for UNION, EXCEPT or INTERSECT.
func (s *scanner) setOperator(word string, t sqllex.Token) {
	s.separate()
	top := &s.frames[len(s.frames)-1]
	chain := &top.unions
	added := unionLevels + max(top.joins-chain.joins, 0)
	s.depth += added - top.joins
	top.joins, chain.joins, chain.levels = 0, max(chain.joins, top.joins), chain.levels+added
	chain.operators++
	if word != "union" || chain.operators < plainBranches {
		chain.branches = 0
		return
	}
	ahead, end := s.lexer, t.End()
	next := ahead.Next()
	all := strings.EqualFold(next.Text, "all")
	if all || strings.EqualFold(next.Text, "distinct") {
		end = next.End()
	}
	if chain.branches == groupBranches {
		s.edits = append(s.edits, dialect.Edit{From: chain.start, To: chain.start, Text: "("}, dialect.Edit{From: t.Start, To: t.Start, Text: ")"})
		saved := unionLevels * (groupBranches - 1)
		chain.levels, s.depth, chain.branches = chain.levels-saved, s.depth-saved, 0
	}
	if chain.branches == 0 || chain.all != all {
		chain.all, chain.branches, chain.start = all, 0, end
	}
	chain.branches++
}
