package backup

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSamplesCoverFilesOfAnySizeAtABoundedCost(t *testing.T) {
	const backups = 5000
	sizes := []int64{1 << 10, 1 << 20, 10 << 20, 17 << 20, 100 << 20, 400 << 20}
	random, taken := rand.New(rand.NewPCG(1, 1)), make([]int, len(sizes))
	var total int64
	for range backups {
		var s sample
		var bytes int64
		for _, i := range random.Perm(len(sizes)) {
			if s.takes(sizes[i], random.Float64()) {
				if bytes >= bucketSample {
					t.Fatalf("a sample of %d bytes takes another file", bytes)
				}
				taken[i]++
				bytes += sizes[i]
			}
		}
		total += bytes
	}
	if mean := total / backups; slices.Min(taken) < backups/200 || mean > bucketSample*5/4 {
		t.Errorf("the files were taken %v times, and the mean sample has %d bytes", taken, mean)
	}
}
