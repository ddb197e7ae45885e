package textfn

import (
	"bytes"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
)

// FuzzParsers checks that the parsers of this package do not panic, and that they read
// what the matching writers produce.
func FuzzParsers(f *testing.F) {
	for _, text := range []string{`%1$-*2$s %I %L %%`, `\d83d\+00de00\\`, `"a""b".C`, "YQ==", "%.2s %3$#08x %4$,*3$.2f"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, p []byte) {
		v := columnar.NewConst(catalog.Text, p, 1)
		args := []*columnar.Vector{v, v, columnar.NewConst(catalog.Text, []byte("5"), 1)}
		frame := &kernel.Frame{Args: args, N: 1, Out: &columnar.Vector{}, Scratch: &kernel.Scratch{}}
		frame.Scratch.SetQuota(&kernel.TextQuota{MaxValue: 1 << 10})
		format, _ := makeFormat(nil)
		_ = format(frame)
		frame.Args = append(args, columnar.NewConst(catalog.BigInt, columnar.Bytes([]int64{-1234}), 1), columnar.NewConst(catalog.Double, columnar.Bytes([]float64{1234.5}), 1))
		printf, _ := makePrintf(nil)
		_ = printf(frame)
		_, _ = unistr(nil, args, 0)
		readIdentifier(nil, p)
		if name, rest := readIdentifier(nil, appendIdentifier(nil, p)); !bytes.Equal(name, p) || len(rest) > 0 {
			t.Errorf("the identifier was read as %q before %q", name, rest)
		}
		for _, format := range binaryFormats {
			_, _ = format.decode(nil, p)
			text := format.encode(nil, p)
			if got, err := format.decode(nil, text); err != nil || !bytes.Equal(got, p) || len(text) != format.size(p) {
				t.Errorf("%s: %q was read as %q, %v", format.name, text, got, err)
			}
		}
	})
}
