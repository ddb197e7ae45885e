package machine

import (
	"testing"

	"skein/internal/metastore"
)

func TestNumbersSkipReservedXIDs(t *testing.T) {
	s := NewState()
	if first := nextNumber(s); first != metastore.FirstNormalXID {
		t.Errorf("the first number is %d", first)
	}
	s.Counters.LastTransaction = 1<<32 - 1
	if next := nextNumber(s); next != 1<<32+metastore.FirstNormalXID {
		t.Errorf("the number after a wraparound is %d", next)
	}
}
