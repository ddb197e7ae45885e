package lake

import (
	"context"
	"maps"
	"testing"

	"skein/sqlstate"
)

func TestDemandsOfALargeTable(t *testing.T) {
	const files = MaxFiles + 2
	values, want := []Value{nil, "<nil>", ""}, map[Value]int64{}
	file := func(i int) DataFile {
		f := DataFile{Rows: 3, Constants: map[int32]Value{1: values[i%3]}}
		switch i % 100 {
		case 0:
			f.Rows = -1
		case 1:
			f.Positions = Runs{{To: 1}}
		case 2:
			f.Equalities = Runs{{To: 1}}
		case 3:
			f.Vector = &Vector{Rows: 1}
		}
		return f
	}
	var total, unknown int64
	for i := range files {
		if i%100 < 3 {
			unknown++
		} else {
			rows := int64(min(i%100-1, 3))
			want[values[i%3]] += rows
			total += rows
		}
	}
	table := &Snapshot{Estimate: Totals{Files: files}, List: func(_ context.Context, by Selection, into *Snapshot) (err error) {
		c := NewCollector("t", by, into)
		for i := 0; i < files && err == nil; i++ {
			err = c.Add(file(i))
		}
		return err
	}}
	scan := func(column int32, d Demand, most int) (rows map[Value]int64, opened int64) {
		t.Helper()
		s, err := table.Select(t.Context(), Selection{Columns: map[int32]bool{column: true}, Demand: d})
		if err != nil || len(s.Files) > most || len(s.Files)+s.Skipped != files {
			t.Fatalf("%+v: %d files, %d skipped, %v", d, len(s.Files), s.Skipped, err)
		}
		rows = map[Value]int64{}
		for _, f := range s.Files {
			if rows[f.Constants[column]] += f.certainRows(); f.certainRows() == 0 {
				opened++
			}
		}
		return rows, opened
	}
	if got, opened := scan(1, Demand{Merges: true}, 5000); !maps.Equal(got, want) || opened != unknown {
		t.Errorf("by partition: %v and %d files, want %v and %d", got, opened, want, unknown)
	}
	for d, most := range map[Demand]int{{Merges: true, Counts: true}: 5000, {MaxFiles: files}: files} {
		if got, opened := scan(2, d, most); got[nil] != total || opened != unknown {
			t.Errorf("%+v: %v and %d files, want %d and %d", d, got, opened, total, unknown)
		}
	}
	if got, _ := scan(2, Demand{Rows: 9000}, 3200); got[nil] < 9000 {
		t.Errorf("a limit of 9000 gets %v rows", got)
	}
	for _, d := range []Demand{{Merges: true}, {Counts: true}} {
		if _, err := table.Select(t.Context(), Selection{Columns: map[int32]bool{2: true}, Demand: d}); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
			t.Errorf("%+v: got %v", d, err)
		}
	}
}
