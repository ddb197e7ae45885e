package pgdiff

import "regexp"

// rule explains a documented difference. Four fields are regular expressions that
// must all match: the form's name, the expression, and both outcomes as a report prints them.
type rule struct {
	why                   string
	form, expr, skein, pg string
	before                int // if set, the rule holds only for older major versions of PostgreSQL
}

// known holds the rules of all areas. Keep a rule narrow: it hides whatever it matches.
var known []rule

// explain returns the reason for a difference, or "" if no rule has one.
func explain(form, expr string, skein, pg outcome, version int) string {
	if skein.internal() {
		return ""
	}
	for _, r := range known {
		if r.before != 0 && version >= r.before {
			continue
		}
		if matches(r.form, form) && matches(r.expr, expr) && matches(r.skein, skein.String()) && matches(r.pg, pg.String()) {
			return r.why
		}
	}
	return ""
}

func matches(pattern, text string) bool { return regexp.MustCompile(pattern).MatchString(text) }
