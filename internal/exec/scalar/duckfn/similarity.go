package duckfn

import (
	"slices"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	register("hamming", "The number of positions at which two texts of one length differ.", measure(catalog.BigInt, (*texts).hamming))
	register("jaccard", "The share of the characters of two texts that both have.", measure(catalog.Double, (*texts).jaccard))
	register("jaro_similarity", "The Jaro similarity.", measure(catalog.Double, (*texts).jaro))
	register("jaro_winkler_similarity", "The Jaro similarity with a bonus for a common prefix.", measure(catalog.Double, (*texts).jaroWinkler))
	register("damerau_levenshtein", "The edit distance in which a swap of two neighbours is one edit.", measure(catalog.BigInt, (*texts).damerauLevenshtein))
}

// maxMeasuredLength bounds the characters of an argument. A comparison takes quadratic time or memory.
const maxMeasuredLength = 1000

// texts holds the two arguments of a row, and buffers for all rows.
type texts struct {
	a, b  []rune
	cells []int32
}

func measure[R any](result arrow.DataType, fn func(*texts) (R, error)) scalar.Overload {
	newKernel := func(*kernel.CallSite) (kernel.Func, error) {
		var t texts
		return func(f *kernel.Frame) error {
			out := kernel.FixedOut[R](f)
			return f.Each(func(i int) (err error) {
				t.a, err = appendRunes(t.a[:0], f.Args[0].BytesAt(i))
				if err != nil {
					return err
				}
				t.b, err = appendRunes(t.b[:0], f.Args[1].BytesAt(i))
				if err != nil {
					return err
				}
				out[i], err = fn(&t)
				if err != nil {
					return err
				}
				return f.Interrupted()
			})
		}, nil
	}
	return scalar.Overload{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(result), Make: newKernel}
}

func appendRunes(dst []rune, text []byte) ([]rune, error) {
	for len(text) > 0 {
		if len(dst) == maxMeasuredLength {
			return dst, sqlstate.New(sqlstate.ProgramLimitExceeded, "a measure of similarity takes texts of up to %d characters", maxMeasuredLength).
				WithHint("Compare prefixes, with left().")
		}
		c, size := utf8.DecodeRune(text)
		dst, text = append(dst, c), text[size:]
	}
	return dst, nil
}

// zeros returns n cleared cells.
func (t *texts) zeros(n int) []int32 {
	t.cells = slices.Grow(t.cells[:0], n)[:n]
	clear(t.cells)
	return t.cells
}

func (t *texts) hamming() (n int64, _ error) {
	if len(t.a) != len(t.b) {
		return 0, sqlstate.New(sqlstate.InvalidParameter, "hamming needs texts of one length, but got %d and %d characters", len(t.a), len(t.b))
	}
	for i, c := range t.a {
		if c != t.b[i] {
			n++
		}
	}
	return n, nil
}

func (t *texts) jaccard() (float64, error) {
	slices.Sort(t.a)
	slices.Sort(t.b)
	a, b, both := slices.Compact(t.a), slices.Compact(t.b), 0
	for _, c := range a {
		if _, found := slices.BinarySearch(b, c); found {
			both++
		}
	}
	return float64(both) / float64(max(len(a)+len(b)-both, 1)), nil
}

func (t *texts) jaro() (float64, error) {
	marks := t.zeros(len(t.a) + len(t.b))
	inA, inB := marks[:len(t.a)], marks[len(t.a):]
	window, matches := max(max(len(t.a), len(t.b))/2-1, 0), 0
	for i, c := range t.a {
		for k := max(i-window, 0); k <= min(i+window, len(t.b)-1); k++ {
			if inB[k] == 0 && t.b[k] == c {
				inA[i], inB[k] = 1, 1
				matches++
				break
			}
		}
	}
	if matches == 0 {
		return 0, nil
	}
	misplaced, k := 0, 0
	for i, c := range t.a {
		if inA[i] == 0 {
			continue
		}
		if k += slices.Index(inB[k:], 1); t.b[k] != c {
			misplaced++
		}
		k++
	}
	m := float64(matches)
	return (m/float64(len(t.a)) + m/float64(len(t.b)) + float64(matches-misplaced/2)/m) / 3, nil
}

func (t *texts) jaroWinkler() (float64, error) {
	const longestPrefix, bonus, leastWithBonus = 4, 0.1, 0.7
	similarity, err := t.jaro()
	prefix := 0
	for prefix < min(len(t.a), len(t.b), longestPrefix) && t.a[prefix] == t.b[prefix] {
		prefix++
	}
	if similarity > leastWithBonus {
		similarity += float64(prefix) * bonus * (1 - similarity)
	}
	return similarity, err
}

// damerauLevenshtein is the algorithm of Lowrance and Wagner, in which swapped characters may be edited further.
func (t *texts) damerauLevenshtein() (int64, error) {
	width := len(t.b) + 1
	cells := t.zeros((len(t.a) + 2) * width)
	lastRow, d := cells[:width], cells[width:] // for each character of b, the last row whose character equals it
	for k := range width {
		d[k] = int32(k)
	}
	for i := 1; i <= len(t.a); i++ {
		d[i*width] = int32(i)
		for k, lastColumn := 1, 0; k < width; k++ {
			at, row := i*width+k, int(lastRow[k])
			d[at] = min(d[at-1], d[at-width], d[at-width-1]) + 1
			if row > 0 && lastColumn > 0 {
				d[at] = min(d[at], d[(row-1)*width+lastColumn-1]+int32(i-row+k-lastColumn-1))
			}
			if t.a[i-1] == t.b[k-1] {
				d[at], lastRow[k], lastColumn = min(d[at], d[at-width-1]), int32(i), k
			}
		}
	}
	return int64(d[len(d)-1]), nil
}
