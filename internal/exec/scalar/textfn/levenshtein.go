package textfn

import (
	"github.com/agnivade/levenshtein"

	"skein/catalog"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	scalar.Register(&scalar.Function{Name: "levenshtein", Aliases: []string{"editdist3"},
		Doc:       "The least number of inserted, deleted and replaced characters that turn one text into the other.",
		Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.BigInt), Make: scalar.Plain(editDistance)}}})
}

// maxEditLength bounds the characters of an argument. A comparison takes quadratic time, and cannot be cancelled.
const maxEditLength = 10_000

func editDistance(f *kernel.Frame) error {
	out := kernel.FixedOut[int64](f)
	return f.Each(func(i int) error {
		a, b := f.Args[0].BytesAt(i), f.Args[1].BytesAt(i)
		if n := max(countRunes(a), countRunes(b)); n > maxEditLength {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "an argument of levenshtein has %d characters, the limit is %d", n, maxEditLength).
				WithHint("Compare prefixes, with left().")
		}
		out[i] = int64(levenshtein.ComputeDistance(string(a), string(b)))
		return f.Interrupted()
	})
}
