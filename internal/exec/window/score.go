package window

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
	"skein/planner"
)

// scorer maps the sort keys of a row to a few words. A row with a higher score sorts earlier.
// Rows with equal scores need not tie.
type scorer struct {
	keys  []planner.SortKey // by word; a string has several
	width int
	exact bool // the words cover all keys

	words, scores []uint64
}

// maxScoreWords is enough for a timestamp or a short name as text.
const maxScoreWords = 3

func newScorer(in *arrow.Schema, keys []planner.SortKey) scorer {
	s := scorer{exact: true}
	for _, k := range keys {
		dt := in.Field(k.Column).Type
		if !s.exact || len(s.keys) == maxScoreWords || !vec.HasPrefixes(dt) {
			s.exact = false
			break
		}
		s.keys, s.exact = append(s.keys, k), columnar.Width(dt) > 0
		for !s.exact && len(s.keys) < maxScoreWords {
			s.keys = append(s.keys, k)
		}
	}
	s.width = max(len(s.keys), 1)
	return s
}

// ambiguous reports whether a word may stand for NULL and for values, or for several large
// decimals.
func ambiguous(word uint64) bool { return word == 0 || word == math.MaxUint64 }

// decides reports whether all rows with a score tie.
func (s *scorer) decides(score []uint64) bool { return s.exact && !ambiguous(score[len(score)-1]) }

// of returns the scores of the selected rows, one after another. They are valid until the
// next call.
func (s *scorer) of(b *columnar.Batch) []uint64 {
	s.words, s.scores = vec.Resize(s.words, b.Rows()), vec.Resize(s.scores, b.Rows()*s.width)
	scores, width, skip := s.scores, s.width, 0
	if len(s.keys) == 0 {
		for i := range scores {
			scores[i] = 1
		}
	}
	for at, k := range s.keys {
		if skip += 8; at == 0 || k != s.keys[at-1] {
			skip = 0
		}
		k.Descending, k.NullsFirst = !k.Descending, !k.NullsFirst
		if width == 1 {
			sorting.Prefixes(scores, b.Cols[k.Column], b.Sel, k)
			break
		}
		sorting.PrefixesFrom(s.words, b.Cols[k.Column], b.Sel, k, skip)
		for i, word := range s.words {
			// A later key cannot order rows that may differ in an earlier one.
			if at > 0 && ambiguous(scores[i*width+at-1]) {
				word = scores[i*width+at-1]
			}
			scores[i*width+at] = word
		}
	}
	return scores
}
