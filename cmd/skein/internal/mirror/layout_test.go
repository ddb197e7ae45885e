package mirror

import (
	"fmt"
	"slices"
	"testing"

	"github.com/jackc/pglogrepl"
	"pgregory.net/rapid"
)

func tableWith(layout, revisions []string) *table {
	t := &table{OID: 1, Fingerprints: fingerprints{}, Parts: []part{{OID: 1, Layout: slices.Clone(layout), Revisions: slices.Clone(revisions)}}}
	for i, name := range layout {
		if name != "" {
			t.Columns = append(t.Columns, column{Name: name, Number: i + 1})
		}
	}
	return t
}

// The mirror sees only some definitions of a history in which names are reused. It may refuse a layout, but never misread one.
func TestAlignNeverTakesAnotherColumn(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		layout, revisions := []string{"id", "a", "b"}, []string{"", "", ""}
		known := tableWith(layout, revisions)
		history, drops, adds := []*table{known}, 0, 0
		steps := rapid.IntRange(1, 8).Draw(t, "steps")
		for step := range steps {
			name, at := rapid.SampledFrom([]string{"", "a", "b", "c", "d"}).Draw(t, "name"), rapid.IntRange(1, len(layout)).Draw(t, "column")
			switch {
			case name != "" && slices.Contains(layout, name):
			case at == len(layout) && name != "":
				layout, revisions, adds = append(layout, name), append(revisions, fmt.Sprint(step)), adds+1
			case at < len(layout) && layout[at] != "":
				if layout[at], revisions[at] = name, fmt.Sprint(step); name == "" {
					drops++
				}
			}
			now := tableWith(layout, revisions)
			if history = append(history, now); step == steps-1 || rapid.Bool().Draw(t, "seen") {
				if err := now.recordAlterations(known, 1, 9); err != nil {
					t.Fatal(err)
				}
				known = now
			}
		}
		for _, past := range history {
			message := &pglogrepl.RelationMessage{RelationID: 1}
			var want []int
			for _, c := range past.Columns {
				message.Columns, want = append(message.Columns, &pglogrepl.RelationMessageColumn{Name: c.Name}), append(want, known.column(layout[c.Number-1]))
			}
			position := pglogrepl.LSN(1)
			if past == known {
				position = 9
			}
			got, ok := known.align(message, position)
			if ok && !slices.Equal(got, want) || !ok && (past == known || drops == 0 || drops == 1 && adds == 0) {
				t.Fatalf("%v in %v: got %v, want %v", past.Parts[0].Layout, layout, got, want)
			}
		}
	})
}
