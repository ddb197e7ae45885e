package compaction

import (
	"errors"
	"testing"

	"skein/catalog"
)

func TestAdmission(t *testing.T) {
	turns, stopped := NewQueue(), map[catalog.TabletID]error{}
	a := NewAdmission(1, turns)
	ask := func(id catalog.TabletID, bytes int64, large, want bool) *Claim {
		t.Helper()
		c := &Claim{Tablet: id, Bytes: bytes, Large: large, Failed: func() error { return stopped[id] }}
		if got := a.Admit(c, 100); got != want {
			t.Fatalf("tablet %d is admitted: %v", id, got)
		}
		return c
	}
	first := ask(1, 60, true, true)
	ask(2, 10, true, false)
	ask(2, 50, false, false)
	ask(3, 10, false, true)
	a.Release(first)
	if id, _ := turns.pop(); id != 2 {
		t.Errorf("tablet %d has the next turn", id)
	}
	stopped[3] = errors.New("dropped")
	ask(2, 50, false, true)
}
