package consume

import (
	"math/rand/v2"
	"testing"

	"skein/cmd/skein/internal/records"
)

func TestKeySampleIsBoundedAndFindsMovedKeys(t *testing.T) {
	var sample keySample
	pass := func(partition int32) (moves int) {
		random := rand.New(rand.NewPCG(1, 2))
		for range 5 * maxSampledKeys {
			if _, moved := sample.add(records.KeyPlace{Hash: random.Uint64(), Partition: partition}); moved {
				moves++
			}
		}
		return moves
	}
	if moves := pass(0) + pass(0); moves != 0 || len(sample.partitions) > maxSampledKeys {
		t.Fatalf("%d moves within one partition, and %d keys in the sample", moves, len(sample.partitions))
	}
	if moves := pass(1); moves < maxSampledKeys/4 {
		t.Fatalf("found only %d moves", moves)
	}
}
