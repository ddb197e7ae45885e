package session

import (
	"strings"
	"unicode"

	"skein/internal/base/rules"
)

// disabledRules takes its names as a list, or in one text with commas between them.
var disabledRules = variable{
	name: "disabled_rules", doc: "rules that the planner leaves out", list: true,
	set: func(s *Settings, values []string) error {
		s.Rules = rules.Switches{}
		for name := range strings.FieldsFuncSeq(strings.Join(values, ","), func(c rune) bool { return c == ',' || unicode.IsSpace(c) }) {
			r, ok := rules.Named(name)
			if !ok {
				return invalidValue("disabled_rules", name).WithHint("EXPLAIN (RULES) lists the rules that a query's plan depends on.")
			}
			s.Rules = s.Rules.Without(r)
		}
		return nil
	},
	copy: func(to, from *Settings) { to.Rules = from.Rules },
	show: func(s *Settings) string { return s.Rules.String() },
}
