package textfn

import (
	"bytes"
	"slices"
	"unicode"

	"skein/catalog"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// TrigramSimilarity is what similarity of the extension pg_trgm calls. Plans may have it once compat.IndexMethods is open.
const TrigramSimilarity = "trigram_similarity"

// maxSimilarityBytes bounds each argument, and with it the memory for its trigrams.
const maxSimilarityBytes = 1 << 20

func init() {
	scalar.Register(&scalar.Function{Name: TrigramSimilarity, Internal: true, Doc: "The share of two texts' trigrams that both have.",
		Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Real), Make: scalar.Plain(similarities)},
		}})
}

func similarities(f *kernel.Frame) error {
	out := kernel.FixedOut[float32](f)
	var sets [2][]uint64
	return f.Each(func(i int) error {
		for k, arg := range f.Args {
			if len(arg.BytesAt(i)) > maxSimilarityBytes {
				return sqlstate.New(sqlstate.ProgramLimitExceeded, "an argument of similarity has more than %d bytes", maxSimilarityBytes).
					WithHint("Compare a part, such as left(text, 10000).")
			}
			if !arg.Const || sets[k] == nil {
				sets[k] = wordTrigrams(sets[k][:0], arg.BytesAt(i))
			}
		}
		shared := 0
		for _, trigram := range sets[0] {
			_, found := slices.BinarySearch(sets[1], trigram)
			shared += kernel.BoolToInt(found)
		}
		out[i] = float32(shared) / float32(max(len(sets[0])+len(sets[1])-shared, 1))
		return f.Interrupted()
	})
}

// wordTrigrams returns the sorted, distinct trigrams of a text's words in lower case. Each word counts with two spaces
// before it and one after it.
func wordTrigrams(set []uint64, text []byte) []uint64 {
	const runeBits = 21
	next := func(trigram uint64, r rune) uint64 { return (trigram<<runeBits | uint64(r)) & (1<<(3*runeBits) - 1) }
	separates := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.In(r, unicode.Nd, unicode.Nl, unicode.Other_Alphabetic)
	}
	for word := range bytes.FieldsFuncSeq(text, separates) {
		trigram := next(' ', ' ')
		for _, r := range string(word) {
			trigram = next(trigram, kernel.ToLower(r))
			set = append(set, trigram)
		}
		set = append(set, next(trigram, ' '))
	}
	slices.Sort(set)
	return slices.Compact(set)
}
