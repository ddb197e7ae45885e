package physical

import (
	"slices"

	"skein/catalog"
	"skein/planner/internal/logical"
)

// BucketRange is the buckets [Low, High) of a table that is partitioned by hash.
type BucketRange struct{ Low, High uint32 }

// bucketRanges returns all buckets of the exchange's consumer.
func (x *Exchange) bucketRanges() []BucketRange {
	return append([]BucketRange{{x.BucketLow, x.BucketHigh}}, x.MoreBuckets...)
}

// checkBuckets returns an *InvalidPlanError if the exchange is a bucket shuffle with invalid bucket ranges.
func (x *Exchange) checkBuckets() error {
	if x.Buckets == 0 && x.BucketLow == 0 && x.BucketHigh == 0 && len(x.MoreBuckets) == 0 {
		return nil
	}
	for _, r := range x.bucketRanges() {
		if x.Kind != HashRepartitionExchange || x.Grain != 0 || len(x.Keys) == 0 || r.Low >= r.High || r.High > x.Buckets || x.Buckets > catalog.MaxBuckets {
			return logical.Invalidf("%s exchange %d gets buckets [%d, %d) of %d", x.Kind, x.ID, r.Low, r.High, x.Buckets)
		}
	}
	return nil
}

// BucketOwners maps each bucket to a partition, for the outgoing exchanges of a fragment in a bucket shuffle. It
// returns nil for other exchanges. Buckets without a consumer are spread evenly: their rows match nothing, but an outer
// join may preserve them. Inconsistent exchanges yield an *InvalidPlanError.
func BucketOwners(exchanges []*Exchange) ([]int32, error) {
	const nobody = -1
	buckets := exchanges[0].Buckets
	var owners []int32
	for i, x := range exchanges {
		if err := x.checkBuckets(); err != nil {
			return nil, err
		}
		if x.Buckets != buckets {
			return nil, logical.Invalidf("exchange %d has %d buckets, others have %d", x.ID, x.Buckets, buckets)
		}
		if i == 0 && buckets > 0 {
			owners = slices.Repeat([]int32{nobody}, int(buckets))
		}
		for _, r := range x.bucketRanges() {
			for b := r.Low; b < r.High; b++ {
				if owners[b] != nobody {
					return nil, logical.Invalidf("exchange %d gets bucket %d, which another one has", x.ID, b)
				}
				owners[b] = int32(x.Partition)
			}
		}
	}
	for b, owner := range owners {
		if owner == nobody {
			owners[b] = int32(b % len(exchanges))
		}
	}
	return owners, nil
}
