package backupstore

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/sqlstate"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newPair(t *testing.T) (identity, recipient string) {
	identity, recipient, err := NewKeyPair()
	must(t, err)
	return identity, recipient
}

func open(t *testing.T, folder, identity string, recipients ...string) *Store {
	t.Helper()
	keys, err := ParseKeys(recipients, nil, identity)
	must(t, err)
	s, err := Open(Config{Location: folder, Keys: keys})
	must(t, err)
	t.Cleanup(s.Close)
	return s
}

func writeNumbers(t *testing.T, s *Store, stem string, n int) (File, []int64) {
	numbers := array.NewInt64Builder(memory.DefaultAllocator)
	for range n {
		numbers.Append(rand.Int64())
	}
	column, schema := numbers.NewInt64Array(), arrow.NewSchema([]arrow.Field{{Name: "salary", Type: arrow.PrimitiveTypes.Int64}}, nil)
	w, err := s.CreateRows(t.Context(), stem, schema, nil)
	must(t, err)
	must(t, w.Write(array.NewRecordBatch(schema, []arrow.Array{column}, int64(n))))
	f, err := w.Commit()
	must(t, err)
	return f, column.Int64Values()
}

func readNumbers(t *testing.T, s *Store, f File) (numbers []int64, _ error) {
	r, err := s.OpenRows(t.Context(), f, nil)
	if err != nil {
		return nil, err
	}
	defer r.Release()
	for r.Next() {
		numbers = append(numbers, r.RecordBatch().Column(0).(*array.Int64).Int64Values()...)
	}
	return numbers, r.Err()
}

func TestEachRecipientReadsRows(t *testing.T) {
	ann, toAnn := newPair(t)
	bob, toBob := newPair(t)
	stranger, _ := newPair(t)
	writer := open(t, t.TempDir(), "", toAnn, toBob)
	f, want := writeNumbers(t, writer, "a", bufferBytes/4)
	must(t, writer.Check(t.Context(), f, nil))
	for _, identity := range []string{ann, stranger + "\n" + bob} {
		if got, err := readNumbers(t, open(t, writer.Root(), identity), f); err != nil || !slices.Equal(got, want) {
			t.Errorf("read %d of %d numbers: %v", len(got), len(want), err)
		}
	}
	for _, identity := range []string{"", stranger} {
		if _, err := readNumbers(t, open(t, writer.Root(), identity), f); !errors.Is(err, ErrNoKey) {
			t.Errorf("without a recipient's key: %v", err)
		}
	}

	// Other programs need only age and Arrow.
	stored, err := writer.Read(t.Context(), f.Path)
	must(t, err)
	key, err := age.ParseX25519Identity(ann)
	must(t, err)
	decrypted, err := age.Decrypt(bytes.NewReader(stored), key)
	must(t, err)
	plain, err := io.ReadAll(decrypted)
	must(t, err)
	r, err := ipc.NewFileReader(bytes.NewReader(plain))
	must(t, err)
	defer r.Close()
	if r.NumRecords() != 1 || bytes.Contains(stored, []byte("salary")) {
		t.Errorf("the file has %d batches, or shows its column", r.NumRecords())
	}
}

func TestChangedRowsAreDamage(t *testing.T) {
	identity, recipient := newPair(t)
	s := open(t, t.TempDir(), identity, recipient)
	f, _ := writeNumbers(t, s, "a", 30_000)
	stored, err := s.Read(t.Context(), f.Path)
	must(t, err)
	changes := [][]byte{nil, stored[:len(stored)-1], append(slices.Clone(stored), 0)}
	// The version, the stanza, the header's MAC, the nonce, and the first, a middle and the last of age's chunks.
	for _, at := range []int{0, 50, 140, 175, 200, len(stored) / 2, len(stored) - 1} {
		changes = append(changes, slices.Clone(stored))
		changes[len(changes)-1][at] ^= 1
	}
	for i, changed := range changes {
		must(t, s.Write(t.Context(), f.Path, changed))
		_, reading := readNumbers(t, s, f)
		for _, err := range []error{reading, s.Check(t.Context(), f, nil)} {
			if sqlstate.CodeOf(err) != sqlstate.DataCorrupted || !strings.Contains(err.Error(), f.Path) {
				t.Errorf("change %d: %v", i, err)
			}
		}
	}
}

func TestDocuments(t *testing.T) {
	identity, recipient := newPair(t)
	for _, s := range []*Store{open(t, t.TempDir(), ""), open(t, t.TempDir(), identity, recipient)} {
		text, err := s.Seal("<public>", "a secret")
		must(t, err)
		d, err := ParseDocument("d", text)
		must(t, err)
		var header, body string
		must(t, cmp.Or(d.Header(&header), s.Body(d, &body)))
		if header != "<public>" || body != "a secret" || !IsDocument(text) || bytes.Contains(text, []byte(body)) == s.Keys().Encrypts() {
			t.Errorf("%s gives %q and %q", text, header, body)
		}
		for at := range text {
			for _, bit := range []byte{1, 0x20} {
				changed := slices.Clone(text)
				changed[at] ^= bit
				if _, err := ParseDocument("d", changed); sqlstate.CodeOf(err) != sqlstate.DataCorrupted {
					t.Fatalf("%s: %v", changed, err)
				}
			}
		}
	}
}

func TestANewChecksumHidesNoChange(t *testing.T) {
	identity, recipient := newPair(t)
	s := open(t, t.TempDir(), identity, recipient)
	text, err := s.Seal(1, 2)
	must(t, err)
	for name, change := range map[string]func(*parts){
		"header": func(p *parts) { p.Header = []byte("3") },
		"body":   func(p *parts) { p.Age[len(p.Age)-20] ^= 1 },
		"length": func(p *parts) { p.Age = p.Age[:100] },
	} {
		d, err := ParseDocument("d", text)
		must(t, err)
		change(&d.parts)
		content, err := json.Marshal(d.parts)
		must(t, err)
		d, err = ParseDocument("d", Envelope(documentFormat, "document", content))
		must(t, err)
		if err := s.Body(d, new(int)); sqlstate.CodeOf(err) != sqlstate.DataCorrupted {
			t.Errorf("with another %s: %v", name, err)
		}
	}
}

func TestWriteNewMayBeRepeated(t *testing.T) {
	s := open(t, t.TempDir(), "")
	for range 2 {
		must(t, s.WriteNew(t.Context(), "log/1", []byte("a")))
	}
	if err := s.WriteNew(t.Context(), "log/1", []byte("b")); sqlstate.CodeOf(err) != sqlstate.DuplicateFile {
		t.Errorf("with other data: %v", err)
	}
}
