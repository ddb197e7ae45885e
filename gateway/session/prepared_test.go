package session

import (
	"strconv"
	"strings"
	"testing"

	"skein/sql/bind"
	"skein/sqlstate"
)

func TestPreparedStatementsAreBounded(t *testing.T) {
	for fit, text := range map[int]string{maxPrepared: "x", 4: strings.Repeat("x", maxPreparedBytes/4)} {
		var s Session
		for i := range fit {
			if err := s.Prepare(&bind.Prepare{Name: strconv.Itoa(i), Text: text}); err != nil {
				t.Fatal(err)
			}
		}
		extra := &bind.Prepare{Name: "extra", Text: text}
		if err := s.Prepare(extra); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
			t.Fatalf("statement %d: %v", fit+1, err)
		}
		if err := s.Deallocate("0"); err != nil {
			t.Fatal(err)
		}
		if err := s.Prepare(extra); err != nil {
			t.Fatalf("after DEALLOCATE: %v", err)
		}
	}
}
