package ddltext

import (
	"context"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/exec"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// Stored SQL keeps the numeric rules, the value rules, the dialect and the time zone of the session that declared it. A dump is
// restored in one session with PostgreSQL's rules. A comment before the SQL therefore names any other rules, as in /*
// skein: numeric_rules=skein time_zone=Europe/Berlin */. PostgreSQL can read such a dump too. Skein's numeric rules
// imply Skein's value rules, unless the comment names the value rules.
const (
	rulesOpen  = "/* skein: "
	rulesClose = " */"
	valuesWord = "value_rules"
	zoneWord   = "time_zone"
)

// withRules applies the function commented to a stored query. A query that names no value rules gets those that its
// numeric rules imply.
func withRules(s querybind.Session, stored string) string {
	text, rules := syntax.CutRules(stored)
	s.PostgresValues, s.Dialect = rules.PostgresValues || impliesPostgresValues(s), rules.Dialect
	return commented(s, text)
}

func impliesPostgresValues(s querybind.Session) bool {
	return s.NumericRules == catalog.PostgreSQLNumerics
}

// commented puts the comment before a text, unless the session is in UTC and has PostgreSQL's rules.
func commented(s querybind.Session, text string) string {
	var words []string
	if s.NumericRules != catalog.PostgreSQLNumerics {
		words = append(words, catalog.NumericRulesSetting+"="+s.NumericRules.String())
	}
	if s.PostgresValues != impliesPostgresValues(s) {
		words = append(words, valuesWord+"="+map[bool]string{false: "skein", true: "postgresql"}[s.PostgresValues])
	}
	if s.Zone != "" {
		words = append(words, zoneWord+"="+s.Zone)
	}
	if words = append(words, s.Dialect.Words()...); words == nil {
		return text
	}
	return rulesOpen + strings.Join(words, " ") + rulesClose + " " + text
}

// withNeededRules applies the function commented to a stored expression, and omits the rules that do not change its
// meaning.
func withNeededRules(s querybind.Session, text string, calls *catalog.Calls, bind func(*querybind.ExprBinder, *pgquery.Node) (planner.Expr, error)) string {
	text, rules := syntax.CutRules(text)
	s.PostgresValues, s.Dialect = rules.PostgresValues, rules.Dialect
	if calls.IsLive() && impliesPostgresValues(s) { // It cannot be bound here. Its text would name the rules if they mattered.
		s.PostgresValues = true
	}
	means := func(other querybind.Session) bool {
		if other == s {
			return true
		}
		own, err := querybind.BindStored(context.Background(), s, syntax.WithRules(text, querybind.RulesOf(s)), calls, bind)
		e, failed := querybind.BindStored(context.Background(), other, syntax.WithRules(text, querybind.RulesOf(other)), calls, bind)
		return err == nil && failed == nil && planner.EqualExpr(own, e)
	}
	for _, simpler := range []func(*querybind.Session){
		func(s *querybind.Session) { s.NumericRules = catalog.PostgreSQLNumerics },
		func(s *querybind.Session) { s.Zone = "" },
		func(s *querybind.Session) { s.PostgresValues = impliesPostgresValues(*s) },
	} {
		other := s
		if simpler(&other); means(other) {
			s = other
		}
	}
	return commented(s, text)
}

// SessionAt returns the session under which the SQL at an offset of a text is stored. The result is s, unless comments
// with rules precede the SQL or its opening parentheses.
func SessionAt(text string, offset int, s querybind.Session) (_ querybind.Session, err error) {
	before, closed := strings.CutSuffix(strings.TrimRight(text[:offset], "( \t\r\n"), rulesClose)
	start := max(strings.LastIndex(before, "/*"), 0)
	words, found := strings.CutPrefix(before[start:], rulesOpen)
	if !closed || !found {
		return s, nil
	}
	if s, err = SessionAt(text, start, s); err != nil {
		return s, err
	}
	for _, word := range strings.Fields(words) {
		switch name, value, _ := strings.Cut(word, "="); name {
		case catalog.NumericRulesSetting:
			if s.NumericRules, found = catalog.ParseNumericRules(value); !found {
				return s, sqlstate.New(sqlstate.InvalidParameter, "the comment before the definition has the unknown numeric rules %q", value).WithHint("The valid values are skein and postgresql.")
			}
			s.PostgresValues = s.PostgresValues && impliesPostgresValues(s)
		case valuesWord:
			if s.PostgresValues = value == "postgresql"; !s.PostgresValues && value != "skein" {
				return s, sqlstate.New(sqlstate.InvalidParameter, "the comment before the definition has the unknown value rules %q", value).WithHint("The valid values are skein and postgresql.")
			}
		case zoneWord:
			if s.Zone, err = exec.CheckZone(value); err != nil {
				return s, err
			}
		default:
			s.Dialect = s.Dialect.With(word)
		}
	}
	return s, nil
}
