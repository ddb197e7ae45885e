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

// sample is what follows USING SAMPLE or TABLESAMPLE.
type sample struct {
	size, seed string // The seed may be empty.
	unit       string // as written, or empty
	method     string // if it precedes the size
	end        int    // the index after the last token
}

// entry returns the FROM entry that stands for a sample of the entries before it.
func (s sample) entry() string {
	values, alias := s.size, SampleRows
	if s.seed != "" {
		values += ", " + s.seed
	}
	if s.unit == "%" || s.unit == "percent" {
		alias = SamplePercent
	}
	return ", (SELECT " + values + ") " + sqllex.QuoteName(alias)
}

// sampleAt reads
//
//	{size | [method] (size)} [(method [, seed])] [REPEATABLE (seed)]
func (x *text) sampleAt(i int) (s sample, ok bool) {
	isValue := func(i int) bool { return x.at(i).Kind == sqllex.Number || x.at(i).Kind == sqllex.Parameter }
	if slices.Contains(sampleMethods, x.word(i)) && x.word(i+1) == "(" {
		s.method, i = x.word(i), i+1
	}
	bracketed := x.word(i) == "("
	if bracketed {
		i++
	}
	if !isValue(i) {
		return s, false
	}
	s.size, i = x.at(i).Text, i+1
	if word := x.word(i); word == "%" || word == "percent" || word == "rows" {
		s.unit, i = word, i+1
	}
	switch hasMethod := x.word(i) == "(" && slices.Contains(sampleMethods, x.word(i+1)); {
	case bracketed && x.word(i) != ")":
		return s, false
	case bracketed:
		i++
	case hasMethod && x.word(i+2) == ")":
		i += 3
	case hasMethod && x.word(i+2) == "," && isValue(i+3) && x.word(i+4) == ")":
		s.seed, i = x.at(i+3).Text, i+5
	}
	if x.are(i, "repeatable", "(") && isValue(i+2) && x.word(i+3) == ")" {
		s.seed, i = x.at(i+2).Text, i+4
	}
	s.end = i
	return s, true
}

// usingSample rewrites
//
//	FROM t WHERE c USING SAMPLE 5 ROWS     FROM t, (SELECT 5) "SAMPLE ROWS" WHERE c
//	FROM t USING SAMPLE 5% (system, 42)    FROM t, (SELECT 5, 42) "SAMPLE PERCENT"
func usingSample(x *text) {
	ends := map[int]int{} // of the last FROM list of a query, by scope
	for i, t := range x.keywords() {
		switch clause := x.begunClause(i); {
		case clause == "select" && t.clause != "from", clause == setOperation:
			delete(ends, t.scope)
		case clause == "from" && (t.clause == "select" || x.beginsQuery(i)):
			ends[t.scope] = x.endOfList(i + 1)
		case x.are(i, "using", "sample") && ends[t.scope] > 0:
			if s, ok := x.sampleAt(i + 2); ok && x.endsList(s.end) {
				x.insertBefore(min(ends[t.scope], i), s.entry())
				x.replaceAll(i, s.end-1, " ")
				x.edits[len(x.edits)-1].Newest = s.seed != "" || x.word(i+2) == "("
			}
		}
	}
}

// tableSample rewrites the forms of TABLESAMPLE that PostgreSQL lacks:
//
//	FROM t AS a TABLESAMPLE 5 ROWS    FROM (SELECT * FROM t AS a, (SELECT 5) "SAMPLE ROWS") a
func tableSample(x *text) {
	for i := range x.tables() {
		table := x.endOfTable(i)
		keyword := table
		if x.word(keyword) != "tablesample" {
			keyword = x.endOfAlias(table)
		}
		if x.word(keyword) != "tablesample" {
			continue
		}
		s, ok := x.sampleAt(keyword + 1)
		if isStandard := s.unit == "" && (s.method == "bernoulli" || s.method == "system"); !ok || isStandard {
			continue
		}
		name := table - 1
		if keyword > table {
			name = table
		}
		if x.word(name) == "as" {
			name++
		}
		closing := s.entry() + ") "
		if isName(x.at(name)) {
			closing += x.at(name).Text
		}
		x.insertBefore(i, "(SELECT * FROM")
		x.replaceAll(keyword, s.end-1, closing)
	}
}
