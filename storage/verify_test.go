package storage

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/dgraph-io/badger/v4"

	"skein/internal/base/wire"
	"skein/sqlstate"
	"skein/storage/internal/vectortest"
)

func TestVerifyFindsDamage(t *testing.T) {
	for name, letter := range map[string]byte{"values": keyPart, "manifest": keyManifest, "counters": keyApplied} {
		t.Run(name, func(t *testing.T) {
			store := openTest(t, t.TempDir())
			table := vectortest.IntsTable()
			tablet, err := store.OpenTablet(table, 1)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := tablet.Apply(1, Commit{Txn: "a", Timestamp: 5, Inline: encoded(t, table, vectortest.IntsBatch(1)).Parts()[0]}); err != nil {
				t.Fatal(err)
			}
			read := 0
			pace := func(_ context.Context, bytes int) error { read += bytes; return nil }
			if err := tablet.Verify(t.Context(), pace); err != nil || read == 0 {
				t.Fatalf("%d bytes, %v", read, err)
			}
			if err := tablet.Verify(t.Context(), func(context.Context, int) error { return wire.ErrChecksum }); !errors.Is(err, wire.ErrChecksum) {
				t.Fatalf("a pace that gives up: %v", err)
			}
			err = store.db.Badger().Update(func(txn *badger.Txn) error {
				return tablet.state.local.space.Scan(txn, []byte{letter}, func(key, value []byte) error {
					bad := append([]byte(nil), value...)
					bad[len(bad)-1] ^= 1
					return txn.Set(tablet.state.local.space.Key(key), bad)
				})
			})
			if err != nil {
				t.Fatal(err)
			}
			if err := tablet.Verify(t.Context(), pace); sqlstate.CodeOf(err) != sqlstate.DataCorrupted {
				t.Fatalf("damage is answered by %v", err)
			}
			snapshot, err := tablet.PrepareSnapshot()
			if err != nil {
				t.Fatal(err)
			}
			defer snapshot.Release()
			if err := snapshot.Save(io.Discard, nil); sqlstate.CodeOf(err) != sqlstate.DataCorrupted {
				t.Fatalf("a damaged snapshot is sent: %v", err)
			}
		})
	}
}
