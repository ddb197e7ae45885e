package sqldiff

import (
	"fmt"
	"strings"
)

// trapText is the value that a trap fails to cast. An error that names it is never tolerated.
const trapText = "excluded row"

// traps are integer expressions that fail only on rows that they exclude. In each, KEPT is a
// condition on the outer row, and TRAP is 1 where that holds and fails elsewhere. Each is 1
// where KEPT holds and NULL elsewhere, which is all that DuckDB is asked.
var traps = []string{
	"CASE WHEN KEPT THEN (SELECT min(trap.n * TRAP) FROM (VALUES (1), (2)) trap(n)) END",
	"CASE WHEN KEPT THEN (SELECT trap.n FROM (VALUES (1), (2)) trap(n) WHERE trap.n <= TRAP) END",
	"CASE WHEN KEPT THEN (SELECT min(trap) FROM generate_series(1, TRAP) trap) END",
	"CASE WHEN (KEPT) IS TRUE AND TRAP IN (SELECT trap.n FROM (VALUES (1), (2)) trap(n)) THEN 1 END",
	"CASE WHEN (KEPT) IS NOT TRUE OR NOT EXISTS (SELECT 1 FROM (VALUES (1), (2)) trap(n) WHERE trap.n > TRAP) THEN NULL ELSE 1 END",
	"(SELECT min(CAST(trap.t AS INTEGER)) FROM (VALUES (TRUE, '1'), (NULL, '" + trapText + "')) trap(b, t) WHERE trap.b = (KEPT))",
}

// trap makes one of traps, nil if the scope has no column for it.
func (g *generator) trap(s *scope) *Expr {
	columns := s.named(Int)
	if len(columns) == 0 {
		return nil
	}
	kept := fmt.Sprintf("$1 > %d", g.r.IntN(4))
	fails := fmt.Sprintf("CAST(CASE WHEN %s THEN '1' ELSE '%s' END AS INTEGER)", kept, trapText)
	return &Expr{
		Type: Int, Lazy: true, Args: []*Expr{pick(g, columns).clone()},
		Skein: strings.NewReplacer("KEPT", kept, "TRAP", fails).Replace(pick(g, traps)),
		Duck:  "CASE WHEN " + kept + " THEN 1 END",
	}
}
