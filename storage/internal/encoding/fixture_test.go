package encoding

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"slices"
	"testing"

	"skein/internal/base/threshold"
)

var writeFixture = flag.Bool("write-fixture", false, "write the fixture of chunks, if no release has its format yet")

// TestStoredChunks finds a change of both an encoder and its decoder, which a round trip cannot.
func TestStoredChunks(t *testing.T) {
	const newest = "testdata/format7.json"
	if *writeFixture {
		lines := append(prefixedChunks(t, prefixedShapes, "prefixes"), prefixedChunks(t, entryShapes, "entry_blocks")...)
		if err := os.WriteFile(newest, lines, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	ForgetReads()
	for _, file := range []string{"testdata/format6.json", newest} {
		text, err := os.ReadFile(file)
		for lines := json.NewDecoder(bytes.NewReader(text)); err == nil && lines.More(); {
			var c storedChunk
			if err = lines.Decode(&c); err == nil {
				c.check(t)
			}
		}
		if err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
	if Unread() != nil {
		t.Errorf("the fixtures lack %q", Unread())
	}
}

type storedChunk struct {
	Shape string
	Rows  int
	Bytes []byte
}

func (c storedChunk) check(t *testing.T) {
	want := allShapes[slices.IndexFunc(allShapes, func(s shape) bool { return s.name == c.Shape })].vector(t, c.Rows)
	got, err := Decode(want.Type, c.Rows, c.Bytes)
	if err == nil {
		err = sameBits(want, got)
	}
	if err != nil {
		t.Errorf("%d rows of %s: %v", c.Rows, c.Shape, err)
	}
}

// prefixedChunks returns a line for two small chunks of each shape that have an encoding of Reads.
func prefixedChunks(t *testing.T, shapes []shape, encoding string) []byte {
	defer threshold.Shrink()()
	var out bytes.Buffer
	for _, s := range shapes {
		for rows, found := 300, 0; found < 2; rows += 7 {
			if rows > 2000 {
				t.Fatalf("no small chunk of %s has %s", s.name, encoding)
			}
			chunk, _, err := (&Encoder{Format: Prefixed}).EncodeBlocks(nil, s.vector(t, rows))
			if err != nil {
				t.Fatal(err)
			}
			ForgetReads()
			c := storedChunk{s.name, rows, chunk}
			if c.check(t); !Reads()[encoding] {
				continue
			}
			found++
			if err := json.NewEncoder(&out).Encode(c); err != nil {
				t.Fatal(err)
			}
		}
	}
	return out.Bytes()
}
