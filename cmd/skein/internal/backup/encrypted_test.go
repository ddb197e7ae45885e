package backup

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/metastore"
	"skein/sql/parse"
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

func newEncryptingWriter(t *testing.T) *writer {
	_, recipient, err := backupstore.NewKeyPair()
	must(t, err)
	keys, err := backupstore.ParseKeys([]string{recipient}, nil, "")
	must(t, err)
	return newWriter(t, Options{Location: t.TempDir(), Keys: keys}, "a")
}

func TestAnOversizedBaseIsKnownWithoutAKey(t *testing.T) {
	w := newEncryptingWriter(t)
	for _, size := range []int{1, parse.MaxTextBytes} {
		table := &catalog.Table{ID: 1, Columns: []catalog.Column{{Name: "a", Type: arrow.BinaryTypes.String, Default: strings.Repeat("1", size)}}}
		m := &manifest{Chain: w.record(), Catalog: &metastore.MetaSnapshot{ClusterID: w.cluster, Tables: []*catalog.Table{table}}}
		must(t, w.publish(t.Context(), m))
		if err := w.checkBase(t.Context(), 1, m.base()); (err == nil) != (size == 1) {
			t.Errorf("with a default of %d bytes: %v", size, err)
		}
	}
}

func TestAnEncryptingFollowerRemovesStrayPlaintext(t *testing.T) {
	w := newEncryptingWriter(t)
	running := file{Path: fmt.Sprintf("data/1/%032x-00000000.arrow.age", 1)}
	must(t, w.store.Write(t.Context(), running.Path, nil))
	must(t, w.store.Write(t.Context(), fmt.Sprintf("data/public.t/%032x-00000000.arrow", 1), nil))
	must(t, w.backUp(w.record()))
	w.has(true, running)
	if _, err := os.Stat(w.root + "data/public.t"); !os.IsNotExist(err) {
		t.Errorf("the folder of the unencrypted file: %v", err)
	}
}

func TestASweepFindsAnUnfinishedEncryptedUpload(t *testing.T) {
	l := newEncryptingWriter(t)
	w, err := l.store.CreateRows(t.Context(), fmt.Sprintf("data/1/%032x-%08x", 1, 2), arrow.NewSchema(nil, nil), nil)
	must(t, err)
	defer w.Abort()
	var names []string
	must(t, l.store.Walk(t.Context(), "data/", "*/*", func(e backupstore.Entry) error { names = append(names, e.Name); return nil }))
	if len(names) != 1 || !dataName.MatchString(names[0]) {
		t.Errorf("a sweep would leave %v", names)
	}
}
