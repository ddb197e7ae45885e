package backup

import (
	"fmt"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backupstore"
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

func TestASweepFindsAnUnfinishedEncryptedUpload(t *testing.T) {
	_, recipient, err := backupstore.NewKeyPair()
	must(t, err)
	keys, err := backupstore.ParseKeys([]string{recipient}, nil, "")
	must(t, err)
	l, err := openLocation(t.Context(), Options{Location: t.TempDir(), Keys: keys}, false)
	must(t, err)
	defer l.store.Close()
	w, err := l.store.CreateRows(t.Context(), fmt.Sprintf("data/1/%032x-%08x", 1, 2), arrow.NewSchema(nil, nil), nil)
	must(t, err)
	defer w.Abort()
	var names []string
	must(t, l.store.Walk(t.Context(), "data/", "*/*", func(e backupstore.Entry) error { names = append(names, e.Name); return nil }))
	if len(names) != 1 || !dataName.MatchString(names[0]) {
		t.Errorf("a sweep would leave %v", names)
	}
}
