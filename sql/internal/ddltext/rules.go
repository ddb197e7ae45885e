package ddltext

import (
	"context"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/exec"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sqlstate"
)

// Stored SQL keeps the numeric rules and the time zone of the session that declared it. A dump runs in
// one session with PostgreSQL's rules. A comment before the SQL therefore names the others, as in
// /* skein: numeric_rules=skein time_zone=Europe/Berlin */. PostgreSQL can read such a dump too.
const (
	rulesOpen  = "/* skein: "
	rulesClose = " */"
	zoneWord   = "time_zone"
)

// withRules puts the comment before a text, unless the session is in UTC and has PostgreSQL's rules.
func withRules(s querybind.Session, text string) string {
	var words []string
	if s.NumericRules != catalog.PostgreSQLNumerics {
		words = append(words, catalog.NumericRulesSetting+"="+s.NumericRules.String())
	}
	if s.Zone != "" {
		words = append(words, zoneWord+"="+s.Zone)
	}
	if words == nil {
		return text
	}
	return rulesOpen + strings.Join(words, " ") + rulesClose + " " + text
}

// withNeededRules is withRules for an expression, and leaves out what does not change its meaning.
func withNeededRules(s querybind.Session, text string, calls *catalog.Calls, bind func(*querybind.ExprBinder, *pgquery.Node) (planner.Expr, error)) string {
	means := func(other querybind.Session) bool {
		if other == s {
			return true
		}
		own, err := querybind.BindStored(context.Background(), s, text, calls, bind)
		e, failed := querybind.BindStored(context.Background(), other, text, calls, bind)
		return err == nil && failed == nil && planner.EqualExpr(own, e)
	}
	for _, simpler := range []func(*querybind.Session){
		func(s *querybind.Session) { s.NumericRules = catalog.PostgreSQLNumerics },
		func(s *querybind.Session) { s.Zone = "" },
	} {
		other := s
		if simpler(&other); means(other) {
			s = other
		}
	}
	return withRules(s, text)
}

// SessionAt returns the session under which the SQL at an offset of a text is stored. That is s,
// unless the comment stands before the SQL or its opening parentheses.
func SessionAt(text string, offset int, s querybind.Session) (_ querybind.Session, err error) {
	before, closed := strings.CutSuffix(strings.TrimRight(text[:offset], "( \t\r\n"), rulesClose)
	words, found := strings.CutPrefix(before[max(strings.LastIndex(before, "/*"), 0):], rulesOpen)
	if !closed || !found {
		return s, nil
	}
	for _, word := range strings.Fields(words) {
		switch name, value, _ := strings.Cut(word, "="); name {
		case catalog.NumericRulesSetting:
			if s.NumericRules, found = catalog.ParseNumericRules(value); !found {
				return s, sqlstate.New(sqlstate.InvalidParameter, "the comment before the definition has the unknown numeric rules %q", value).WithHint("They are skein or postgresql.")
			}
		case zoneWord:
			if s.Zone, err = exec.CheckZone(value); err != nil {
				return s, err
			}
		}
	}
	return s, nil
}
