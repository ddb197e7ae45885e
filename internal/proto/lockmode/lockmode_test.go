package lockmode

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestConflictsAreSymmetric(t *testing.T) {
	for a := range Modes {
		for b := range Modes {
			if a.Conflicts(b.Set()) != b.Conflicts(a.Set()) {
				t.Errorf("%s and %s conflict in one direction only", a, b)
			}
		}
	}
}

// The manual's table has a row for each mode, whose last cell lists the conflicting modes.
func TestTheManualHasTheSameConflicts(t *testing.T) {
	page, err := os.ReadFile("../../../docs/sql/locks.md")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(page), "\n")
	for m := range Modes {
		var names []string
		for other := range Modes {
			if m.Conflicts(other.Set()) {
				names = append(names, other.String())
			}
		}
		first, last := "| "+m.String()+" |", "| "+strings.Join(names, ", ")+" |"
		if !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, first) && strings.HasSuffix(line, last) }) {
			t.Errorf("the manual has no row %s ... %s", first, last)
		}
	}
}
