package rowstore

import (
	"bytes"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
)

// distinctBytes returns the bytes from 1 to n, without spare capacity.
func distinctBytes(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(i + 1)
	}
	return b
}

func TestCopyWordAtTheEndsOfBuffers(t *testing.T) {
	const size = 2*wordText + 2
	src := distinctBytes(size)
	for n := range size + 1 {
		for from := range size - n + 1 {
			for at := range size - n + 1 {
				got, want := make([]byte, size), make([]byte, size)
				fits := n <= wordText && max(from, at)+wordText <= size
				if fits {
					copy(want[at:], src[from:from+wordText])
				}
				if copied := copyWord(got, at, src, from, n); copied != fits || !bytes.Equal(got, want) {
					t.Fatalf("%d bytes from %d to %d: %t, %v", n, from, at, copied, got)
				}
			}
		}
	}
}

// The lengths pass the limits of copyWord and of copyString.
func TestAppendAndGatherTextsOfAllLengths(t *testing.T) {
	for first := range int32(51) {
		for second := range int32(51) {
			v := &columnar.Vector{Type: catalog.Text, Len: 2, Offsets: []int32{0, first, first + second}, Data: distinctBytes(int(first + second))}
			c, err := NewColumn(catalog.Text, &mem.Account{})
			if err != nil {
				t.Fatal(err)
			}
			var want [][]byte
			for _, sel := range [][]int32{{1, 0}, {0}, {1}} {
				if err := c.Append(v, sel, len(sel)); err != nil {
					t.Fatal(err)
				}
				for _, row := range sel {
					want = append(want, v.Data[v.Offsets[row]:v.Offsets[row+1]])
				}
			}
			out := &columnar.Vector{}
			for _, rows := range [][]int32{{3}, {2, 3}, {3, 2, 1, 0}, {0, 1}} {
				c.Gather(rows, out)
				for i, row := range rows {
					if got := out.Data[out.Offsets[i]:out.Offsets[i+1]]; !bytes.Equal(got, want[row]) {
						t.Fatalf("lengths %d and %d: row %d of %v is %v, want %v", first, second, row, rows, got, want[row])
					}
				}
			}
			c.Free()
		}
	}
}
