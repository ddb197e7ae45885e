package dialect

import (
	"slices"

	"skein/internal/base/sqllex"
)

// The aliases of the FROM entries that stand for USING SAMPLE.
const (
	SampleRows    = "SAMPLE ROWS"
	SamplePercent = "SAMPLE PERCENT"
)

var sampleMethods = []string{"bernoulli", "reservoir", "system"}

// usingSample rewrites a sample without a seed:
//
//	FROM t WHERE c USING SAMPLE 5 ROWS    FROM t, (SELECT 5) "SAMPLE ROWS" WHERE c
//	FROM t USING SAMPLE system(5%)        FROM t, (SELECT 5) "SAMPLE PERCENT"
func usingSample(x *text) {
	ends := map[int]int{} // of the last FROM list of a query, by scope
	for i, t := range x.keywords() {
		switch clause := x.begunClause(i); {
		case clause == "select" && t.clause != "from", clause == setOperation:
			delete(ends, t.scope)
		case clause == "from" && (t.clause == "select" || x.beginsQuery(i)):
			ends[t.scope] = x.endOfList(i + 1)
		case x.are(i, "using", "sample") && ends[t.scope] > 0:
			size := i + 2
			named := slices.Contains(sampleMethods, x.word(size)) && x.word(size+1) == "("
			if named {
				size += 2
			}
			end, alias := size+1, SampleRows
			if word := x.word(end); word == "%" || word == "percent" {
				end, alias = end+1, SamplePercent
			} else if word == "rows" {
				end++
			}
			if named && x.word(end) == ")" {
				end++
			} else if x.word(end) == "(" && slices.Contains(sampleMethods, x.word(end+1)) && x.word(end+2) == ")" {
				end += 3
			}
			if kind := x.at(size).Kind; (kind == sqllex.Number || kind == sqllex.Parameter) && x.endsList(end) {
				x.insertBefore(min(ends[t.scope], i), ", (SELECT "+x.at(size).Text+`) "`+alias+`"`)
				x.replaceAll(i, end-1, " ")
			}
		}
	}
}
