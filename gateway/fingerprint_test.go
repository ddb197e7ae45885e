package gateway

import (
	"strings"
	"testing"

	"skein/sqlstate"
)

// A worker sends a column of the right type that is not the planned one.
func TestGatewayComparesFingerprints(t *testing.T) {
	for kind, query := range fakeQueries {
		t.Run(kind, func(t *testing.T) {
			f := newFixture(t, 1, nil)
			f.Workers[0].Column = "other"
			ids, err := f.ids(t.Context(), query)
			if len(ids) > 0 || sqlstate.CodeOf(err) != sqlstate.ProtocolViolation || !strings.Contains(err.Error(), "fingerprint") {
				t.Errorf("%d ids, error %v", len(ids), err)
			}
			f.MustEndAll()
		})
	}
}
