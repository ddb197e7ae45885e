package session

import (
	"testing"

	"skein/sqlstate"
)

type fakeTransaction struct{ abandoned bool }

func (f *fakeTransaction) Ended() bool { return f.abandoned }
func (f *fakeTransaction) Abandon()    { f.abandoned = true }

type namedCursor struct{ Cursor }

func (namedCursor) Info() CursorInfo { return CursorInfo{Name: "c"} }

// A session may end while its BEGIN or DECLARE runs. Nothing would release what those leave in it.
func TestAnEndedSessionKeepsNoTransactionOrCursor(t *testing.T) {
	m, _ := newTestManager(1, new([]string))
	s, err := m.Open(NewToken(), "u")
	if err != nil {
		t.Fatal(err)
	}
	m.Close(s)
	late := new(fakeTransaction)
	if s.SetTransaction(late); !late.abandoned || s.Transaction() != nil {
		t.Error("the transaction stays open")
	}
	if err := s.AddCursor(namedCursor{}); sqlstate.CodeOf(err) != sqlstate.SessionExpired {
		t.Errorf("a cursor: %v", err)
	}
}
