package consume

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSearchFindsEachRefusal(t *testing.T) {
	const total = 1 << 14
	random := rand.New(rand.NewPCG(1, 2))
	for count, maxTries := range map[int]int{0: 1, 1: 30, 100: 100 * 20, total / 2: 3 * total / 2, total: total + 14} {
		bad := make([]bool, total)
		for _, i := range random.Perm(total)[:count] {
			bad[i] = true
		}
		var found []bool
		tries := 0
		for s := newSearch(total); !s.finished(); tries++ {
			if from, to := s.next(); !slices.Contains(bad[from:to], true) {
				s.accepted()
				found = append(found, bad[from:to]...)
			} else if s.refused() {
				found = append(found, true)
			}
		}
		if exact := slices.Equal(found, bad); !exact || tries > maxTries {
			t.Errorf("%d bad records: exact is %v after %d tries, of at most %d", count, exact, tries, maxTries)
		}
	}
}
