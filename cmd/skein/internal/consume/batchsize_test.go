package consume

import (
	"io"
	"testing"

	"skein/sqlstate"
)

func TestBatchSizeShrinksAndRecovers(t *testing.T) {
	var s batchSize
	expect := func(want int) {
		t.Helper()
		if got := s.limits(1).Bytes; got != want {
			t.Errorf("%d bytes, want %d", got, want)
		}
	}
	s.failed(io.EOF)
	expect(batchBytes)
	for range 100 {
		s.failed(sqlstate.New(sqlstate.OutOfMemory, "too much"))
	}
	expect(batchBytes >> maxHalvings)
	s.since = s.since.Add(-100 * recoveryTime)
	expect(batchBytes)
}
