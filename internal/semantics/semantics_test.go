package semantics

import (
	"strings"
	"testing"
)

func TestEachBehaviorIsInOneGroup(t *testing.T) {
	var all Set
	for _, w := range append([]Switch{{Behaviors: AsLastRelease | FixedScales | KeywordColumns}, {Behaviors: PostgresClient}}, Switches...) {
		if all.Has(w.Behaviors) {
			t.Errorf("the group %b overlaps another", w.Behaviors)
		}
		all |= w.Behaviors
	}
	if all&(all+1) != 0 || all != Text|AsLastRelease|FixedScales|OwnScales|KeywordColumns|PostgresClient {
		t.Errorf("the groups cover %b", all)
	}
}

func TestReleasedComments(t *testing.T) {
	for stored, want := range map[string]Set{
		"x":                                     Skein,
		"/* skein: value_rules=postgresql */ x": ValueRules,
		"/* skein: integer_division=off column_names=preserve dialect=duckdb value_rules=postgresql */ x": DuckDB&^DuckDBExpressions | ValueRules,
	} {
		if text, got := Cut(stored); text != "x" || got != want || Mark("x", want|NumericRules|PostgresClient) != stored {
			t.Errorf("%s is read as %q under %b, and written as %s", stored, text, got, Mark("x", want))
		}
	}
	if got := Marked(Mark("x", NullsLast)); got != DuckDBDialect {
		t.Errorf("a behavior is stored as %b, instead of its switch", got)
	}
}

func FuzzCut(f *testing.F) {
	f.Add("/* skein: dialect=duckdb version=7 */ x")
	f.Add("/* skein: dialect=duckdb */ x")
	f.Add("/* skein: numeric_rules=postgresql */ x")
	f.Fuzz(func(t *testing.T, stored string) {
		if text, s := Cut(stored); s.storedComment()+text != stored || s != Skein && !strings.HasPrefix(stored, CommentOpen) {
			t.Errorf("%q is read as %q under %b", stored, text, s)
		}
	})
}
