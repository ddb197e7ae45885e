package worker

import (
	"fmt"
	"testing"

	"skein/flightproto"
	"skein/storage"
)

// A read of a closed replica goes to another one. A proposal may have been applied, so it is not refused.
func TestReasonsOfAClosedReplica(t *testing.T) {
	closed := fmt.Errorf("tablet 7: %w", storage.ErrClosed)
	if got := flightproto.ReasonOf(withCause(t.Context(), closed)); got != flightproto.TabletMoved {
		t.Errorf("a read has the reason %v", got)
	}
	if got := flightproto.ReasonOf(withCause(t.Context(), markAmbiguous(closed))); got != flightproto.Unavailable {
		t.Errorf("a proposal has the reason %v", got)
	}
}
