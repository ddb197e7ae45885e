package programs

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

type statement struct {
	sql         string
	ordered     bool // whether the order of its rows counts
	anyRows     bool // whether only the names and types of its result count
	meantToFail bool
}

// program is the statements of one session.
type program []statement

func programOf(texts ...string) (p program) {
	for _, sql := range texts {
		p = append(p, statement{sql: sql})
	}
	return p
}

// remember ends a query of one value, which later statements have as '@NAME'.
const remember = " -- remember "

// run returns the outcome of each statement, and closes the session.
func (p program) run(t *testing.T, s session) (outcomes []outcome) {
	defer s.Close()
	var remembered []string
	for _, st := range p {
		sql, name, remembers := strings.Cut(strings.NewReplacer(remembered...).Replace(st.sql), remember)
		out, err := s.run(harness.Context(t), sql)
		if err != nil {
			out = outcome{Code: harness.SQLState(err), Message: err.Error()}
			if out.Code == "" {
				t.Fatalf("%s: %v", sql, err)
			}
		}
		if remembers && len(out.Rows) > 0 {
			remembered = append(remembered, "'@"+name+"'", "'"+out.Rows[0][0]+"'")
		}
		if st.anyRows {
			out.Rows = nil
		} else if !st.ordered {
			slices.SortFunc(out.Rows, slices.Compare)
		}
		outcomes = append(outcomes, out)
	}
	return outcomes
}

// keepingFailures replaces each statement that the release has refused with one that always fails.
// The original may work today, and would then change what the later statements see.
func (p program) keepingFailures(released []outcome) program {
	p = slices.Clone(p)
	for i, out := range released {
		if out.Code != "" && !out.mustStillFail() && !mayFailAfterAnEffect(p[i].sql) {
			p[i].sql = "SELECT refused_by_the_release"
		}
	}
	return p
}

var (
	hasLastingEffect = regexp.MustCompile(`(?i)nextval|^(commit|end|fetch|move)\b`)
	stringConstant   = regexp.MustCompile(`'[^']*'`)
)

// mayFailAfterAnEffect reports whether a request may have changed something although it has failed.
func mayFailAfterAnEffect(sql string) bool {
	hasSeveralStatements := strings.Contains(stringConstant.ReplaceAllString(sql, ""), ";")
	return hasSeveralStatements || hasLastingEffect.MatchString(sql)
}
