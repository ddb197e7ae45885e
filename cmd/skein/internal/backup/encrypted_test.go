package backup

import (
	"testing"

	"skein/cmd/skein/internal/archive"
	"skein/sqlstate"
)

// Age authenticates nothing in a record that has no encrypted body.
func TestAnEncryptedBaseTakesOnlyEncryptedRecords(t *testing.T) {
	s := &rolled{manifest: &manifest{encrypted: &encryption{}}}
	must(t, s.apply(&archive.Record{Encrypted: true}))
	if err := s.apply(&archive.Record{}); sqlstate.CodeOf(err) != sqlstate.DataCorrupted {
		t.Errorf("an unencrypted record gives %v", err)
	}
}
