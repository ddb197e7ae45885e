package exchange

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
)

// bucketDivider routes rows for a bucket shuffle: each goes to the owner of the bucket that a table's hash partitioning
// assigns to it.
type bucketDivider struct {
	router  *catalog.BucketRouter
	keys    []int
	columns []*columnar.Vector // of the batch: the keys
}

func newBucketDivider(by Partitioning) *bucketDivider {
	return &bucketDivider{router: catalog.NewBucketRouter(by.Owners), keys: by.Keys, columns: make([]*columnar.Vector, len(by.Keys))}
}

// divide appends the partition of every selected row of a batch.
func (d *bucketDivider) divide(b *columnar.Batch, parts []int32) []int32 {
	for i, k := range d.keys {
		d.columns[i] = b.Cols[k]
	}
	return d.router.Route(d.columns, b.Sel, b.Len, parts)
}

// checkOwners refuses buckets without a partition.
func (p Partitioning) checkOwners() error {
	if len(p.Owners) > 0 && p.Grain > 0 {
		return execerr.Malformed("a repartition by buckets leaves %d bits out", p.Grain)
	}
	for bucket, owner := range p.Owners {
		if owner < 0 || int(owner) >= p.Partitions {
			return execerr.Malformed("bucket %d goes to partition %d of %d", bucket, owner, p.Partitions)
		}
	}
	return nil
}
