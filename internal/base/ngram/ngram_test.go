package ngram

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode"

	"skein/internal/base/wire"
)

// ILIKE and lower use ToLower, upper uses ToUpper, and regular expressions use SimpleFold.
func TestAllCasesFoldAlike(t *testing.T) {
	table := folded()
	for r := range rune(unicode.MaxRune + 1) {
		for _, other := range [...]rune{unicode.ToLower(r), unicode.ToUpper(r), unicode.SimpleFold(r)} {
			if fold(table, r) != fold(table, other) {
				t.Errorf("%U and %U differ", r, other)
			}
		}
	}
}

// lookUpIn decodes a builder's pages, and returns their size too.
func lookUpIn(t testing.TB, b *Builder) (_ func(uint64, Hash) Blocks, size int) {
	var pages []*Page
	for _, stored := range b.Pages() {
		page, err := DecodePage(stored)
		if err != nil {
			t.Fatal(err)
		}
		pages, size = append(pages, page), size+len(stored)
	}
	return func(_ uint64, h Hash) Blocks { return pages[h.Page(len(pages))].Blocks(h) }, size
}

// These texts have more n-grams than their filters have room for.
func TestNoPartIsRuledOut(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	letters := append(strings.Split("abcdEFGiIİıkK\u212asſßẞσςΣǅȺⱥ𐐀𐐨語😀\ufffd 0179\x00", ""), "\xff", "\xe2\x82")
	for blocks := 1; blocks <= MaxBlocks; blocks++ {
		b, texts := NewBuilder(blocks), make([]string, blocks*(20+r.IntN(50)))
		for i := range texts {
			for range r.IntN(20) {
				texts[i] += letters[r.IntN(len(letters))]
			}
			b.Add(i%blocks, []byte(texts[i]))
		}
		lookUp, size := lookUpIn(t, b)
		if size > len(texts)*bytesPerText {
			t.Errorf("%d bytes for %d texts", size, len(texts))
		}
		for i, text := range texts {
			part := text[r.IntN(len(text)+1):]
			part = part[:r.IntN(len(part)+1)]
			for _, part := range []string{text, part, strings.ToLower(part), strings.ToUpper(part)} {
				if Contains(0, part).Search(1<<(i%blocks), lookUp) == 0 {
					t.Fatalf("%q is not found in %q", part, text)
				}
			}
		}
	}
}

func logLine(i int) []byte {
	return fmt.Appendf(nil, "Issued key %016x for asset %d of the catalog", uint64(i)*0x9E3779B97F4A7C15, i)
}

func TestSearch(t *testing.T) {
	const blocks, rows = 8, 4096
	b := NewBuilder(blocks)
	for i := range blocks * rows {
		b.Add(i/rows, logLine(i))
	}
	for block, text := range []string{"a segfault", "Überlauf", "Segfault, Überlauf", "segf gfault", "seg egf gfault"} {
		b.Add(block, []byte(text))
	}
	lookUp, _ := lookUpIn(t, b)
	fault, overflow := Contains(0, "SEGFAULT"), Contains(0, "über")
	many := slices.Repeat([]*Query{fault}, maxLookups)
	for i, c := range []struct {
		query *Query
		want  Blocks
	}{
		{fault, 0b101}, {And(fault, nil, overflow), 0b100}, {Or(fault, overflow), 0b111}, {Contains(0, "deadlock"), 0},
		{Contains(0, "asset"), 0xff}, {Or(fault, Contains(0, "zz")), 0xff}, {And(many...), 0b101}, {Or(many...), 0xff},
	} {
		if got := c.query.Clone().Search(FirstBlocks(blocks), lookUp); got != c.want {
			t.Errorf("query %d finds %b, want %b", i, got, c.want)
		}
	}
	q, lookups := Contains(0, "of the catalogue"), 0
	q.Search(1, lookUp)
	if q.Search(1, func(_ uint64, h Hash) Blocks { lookups++; return lookUp(0, h) }); lookups != 1 {
		t.Errorf("a repeated search takes %d lookups", lookups)
	}
}

// Stored filters outlast the program, so other bytes need another Format.
func TestStoredPage(t *testing.T) {
	b := NewBuilder(1)
	b.Add(0, []byte("Äb 17c"))
	page := b.Pages()[0]
	if got := fmt.Sprintf("%x", page); got != "6e0084de06888918ecf90cd4883788b10684990bdcb941e8b608f09f288cf002b4f80db08c038184a209" {
		t.Errorf("the page is %s", got)
	}
	for i := range page {
		page[i]++
		if _, err := DecodePage(page); err == nil {
			t.Errorf("damage to byte %d goes unnoticed", i)
		}
		page[i]--
	}
}

func FuzzDecodePage(f *testing.F) {
	f.Add([]byte{pageTag, 0, 4, 5, 3, 6, 1, 2, 3, 4})
	f.Fuzz(func(_ *testing.T, body []byte) {
		if page, err := DecodePage(binary.LittleEndian.AppendUint32(slices.Clip(body), crc32.Checksum(body, wire.Castagnoli))); err == nil {
			page.Blocks(2)
		}
	})
}

func BenchmarkBuild(b *testing.B) {
	lines := make([][]byte, MaxBlocks*4096)
	for i := range lines {
		lines[i] = logLine(i)
	}
	b.SetBytes(int64(len(slices.Concat(lines...))))
	for b.Loop() {
		builder := NewBuilder(MaxBlocks)
		for i, line := range lines {
			builder.Add(i/4096, line)
		}
		builder.Pages()
	}
}
