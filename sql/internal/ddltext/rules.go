package ddltext

import (
	"context"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/exec"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sqlstate"
)

// Stored SQL keeps the numeric rules, the value rules, the dialect and the time zone of the session that declared it. A dump is
// restored in one session with PostgreSQL's rules. A comment before the SQL therefore names any other rules, as in /*
// skein: numeric_rules=skein time_zone=Europe/Berlin */. PostgreSQL can read such a dump too. Skein's numeric rules
// imply Skein's value rules, unless the comment names the value rules.
const (
	valuesWord = "value_rules"
	zoneWord   = "time_zone"
)

// withRules applies the function commented to a stored query. A query that names no value rules gets those that its
// numeric rules imply.
func withRules(s querybind.Session, stored string) string {
	text, own := semantics.Cut(stored)
	own = own.WithNumerics(s.Semantics().Numerics())
	return commented(s.WithSemantics(own|withImpliedValues(own)), text)
}

func withImpliedValues(s semantics.Set) semantics.Set {
	return s.With(semantics.ValueRules, s.Has(semantics.NumericRules))
}

// commented puts the comment before a text, unless the session is in UTC and has PostgreSQL's rules.
func commented(s querybind.Session, text string) string {
	own := s.Semantics()
	words := own.Words(semantics.NumericRules&^own | (own ^ withImpliedValues(own)))
	if s.Zone != "" {
		words = append(words, zoneWord+"="+s.Zone)
	}
	return semantics.Comment(append(words, own.Words(own&semantics.DuckDB)...)) + text
}

// withNeededRules applies the function commented to a stored expression, and omits the rules that do not change its
// meaning.
func withNeededRules(s querybind.Session, text string, calls *catalog.Calls, bind func(*querybind.ExprBinder, *pgquery.Node) (planner.Expr, error)) string {
	text, own := semantics.Cut(text)
	own = own.WithNumerics(s.Semantics().Numerics())
	if calls.IsLive() { // It cannot be bound here. Its text would name the rules if they mattered.
		own |= withImpliedValues(own)
	}
	s = s.WithSemantics(own)
	means := func(other querybind.Session) bool {
		if other == s {
			return true
		}
		own, err := querybind.BindStored(context.Background(), s, semantics.Mark(text, s.Semantics()), calls, bind)
		e, failed := querybind.BindStored(context.Background(), other, semantics.Mark(text, other.Semantics()), calls, bind)
		return err == nil && failed == nil && planner.EqualExpr(own, e)
	}
	for _, simpler := range []func(*querybind.Session){
		func(s *querybind.Session) { *s = querybind.WithNumerics(*s, catalog.PostgreSQLNumerics) },
		func(s *querybind.Session) { s.Zone = "" },
		func(s *querybind.Session) { *s = s.WithSemantics(withImpliedValues(s.Semantics())) },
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
	before, closed := strings.CutSuffix(strings.TrimRight(text[:offset], "( \t\r\n"), semantics.CommentClose)
	start := max(strings.LastIndex(before, "/*"), 0)
	words, found := strings.CutPrefix(before[start:], semantics.CommentOpen)
	if !closed || !found {
		return s, nil
	}
	if s, err = SessionAt(text, start, s); err != nil {
		return s, err
	}
	own := s.Semantics()
	for _, word := range strings.Fields(words) {
		switch name, value, _ := strings.Cut(word, "="); name {
		case catalog.NumericRulesSetting:
			rules, known := catalog.ParseNumericRules(value)
			if !known {
				return s, sqlstate.New(sqlstate.InvalidParameter, "the comment before the definition has the unknown numeric rules %q", value).WithHint("The valid values are skein and postgresql.")
			}
			own = own.WithNumerics(rules)
			own &= withImpliedValues(own)
		case valuesWord:
			if own, found = own.WithWord(word); !found {
				return s, sqlstate.New(sqlstate.InvalidParameter, "the comment before the definition has the unknown value rules %q", value).WithHint("The valid values are skein and postgresql.")
			}
		case zoneWord:
			if s.Zone, err = exec.CheckZone(value); err != nil {
				return s, err
			}
		default:
			own, _ = own.WithWord(word)
		}
	}
	return s.WithSemantics(own), nil
}
