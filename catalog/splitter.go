package catalog

import (
	"bytes"
	"fmt"
)

// Splitter divides the rows of a tablet between two new tablets by their partition key. The upper tablet gets the
// buckets from Bucket on, or the keys from Key on. Without Columns, it divides a keyless tablet into equal runs of
// rows, or in two at the fraction Bucket/1024 of its rows.
type Splitter struct {
	// Columns are the ids of the partition columns in key order.
	Columns []int `json:"columns"`
	// Buckets is the size of the hash space, 0 to divide by Key.
	Buckets uint32 `json:"buckets,omitempty"`
	Bucket  uint32 `json:"bucket,omitempty"`
	Key     []byte `json:"key,omitempty"` // encoded
	// Next divides the upper part again. It is nil for a split in two.
	Next *Splitter `json:"next,omitempty"`
}

// MaxSplitParts bounds the tablets that one split makes.
const MaxSplitParts = 16

// Parts is the number of tablets that the split makes.
func (s *Splitter) Parts() int {
	n := 1
	for ; s != nil; s = s.Next {
		n++
	}
	return n
}

// Part is the index of the tablet that gets a row with an encoded partition key.
func (s *Splitter) Part(key []byte) int {
	n := 0
	for ; s != nil && s.Upper(key); s = s.Next {
		n++
	}
	return n
}

// EvenSplitter divides a hashed tablet into equal runs of buckets, or a keyless
// tablet into equal runs of rows. It is nil if fewer than two parts result.
func (t *Table) EvenSplitter(tablet *Tablet, parts int) *Splitter {
	buckets := int(tablet.BucketHigh - tablet.BucketLow)
	if !t.Keyless() {
		parts = min(parts, buckets)
	}
	var at *Splitter
	for i := parts - 1; i > 0; i-- {
		at = &Splitter{Columns: t.PartitionIDs(), Buckets: t.Partitioning.Buckets, Bucket: tablet.BucketLow + uint32(buckets*i/parts), Next: at}
	}
	return at
}

// Upper reports whether a row with an encoded partition key goes to the upper
// tablet.
func (s *Splitter) Upper(key []byte) bool {
	if s.Buckets > 0 {
		return HashBucket(key, s.Buckets) >= s.Bucket
	}
	return bytes.Compare(key, s.Key) >= 0
}

// PartitionIDs returns the ids of the columns by which a table's rows are divided among tablets. These are the
// partition columns, or the primary key of an unpartitioned table, which can be split into key ranges. The result is
// empty for a keyless table.
func (t *Table) PartitionIDs() []int {
	ordinals := t.Partitioning.Columns
	if t.Partitioning.Kind == Unpartitioned || t.Partitioning.Kind == "" {
		ordinals = t.PrimaryKey
	}
	ids := make([]int, len(ordinals))
	for i, c := range ordinals {
		ids[i] = t.ColumnID(c)
	}
	return ids
}

// Divide returns the descriptors, without ids, of the two tablets into which a tablet is split. It fails if either
// would own an empty range.
func (t *Table) Divide(tablet *Tablet, at *Splitter) (lower, upper Tablet, err error) {
	if t.Keyless() {
		return lower, upper, nil
	}
	if at.Buckets > 0 {
		if at.Bucket <= tablet.BucketLow || at.Bucket >= tablet.BucketHigh {
			return lower, upper, fmt.Errorf("bucket %d is not inside buckets %d to %d of tablet %d", at.Bucket, tablet.BucketLow, tablet.BucketHigh-1, tablet.ID)
		}
		lower.BucketLow, lower.BucketHigh = tablet.BucketLow, at.Bucket
		upper.BucketLow, upper.BucketHigh = at.Bucket, tablet.BucketHigh
		return lower, upper, nil
	}
	if len(at.Key) == 0 || bytes.Compare(at.Key, tablet.KeyLow) <= 0 || (len(tablet.KeyHigh) > 0 && bytes.Compare(at.Key, tablet.KeyHigh) >= 0) {
		return lower, upper, fmt.Errorf("the key is not inside the range of tablet %d", tablet.ID)
	}
	lower.KeyLow, lower.KeyHigh = tablet.KeyLow, at.Key
	upper.KeyLow, upper.KeyHigh = at.Key, tablet.KeyHigh
	return lower, upper, nil
}

// DivideAll applies Divide for a Splitter and for each one that follows it.
func (t *Table) DivideAll(tablet *Tablet, at *Splitter) ([]Tablet, error) {
	var parts []Tablet
	rest := *tablet
	for ; at != nil; at = at.Next {
		rest.ID = tablet.ID // for errors
		lower, upper, err := t.Divide(&rest, at)
		if err != nil {
			return nil, err
		}
		parts, rest = append(parts, lower), upper
	}
	return append(parts, rest), nil
}

// Join returns the descriptor, without ids, of the tablet that two neighbours
// are merged into. It fails if the upper one does not follow the lower one.
// Any two tablets of a keyless table are neighbours.
func (t *Table) Join(lower, upper *Tablet) (Tablet, error) {
	var joined Tablet
	if t.Keyless() {
		return joined, nil
	}
	switch t.Partitioning.Kind {
	case Hash, Tenant:
		if lower.BucketHigh != upper.BucketLow {
			return joined, fmt.Errorf("tablet %d does not follow tablet %d", upper.ID, lower.ID)
		}
		joined.BucketLow, joined.BucketHigh = lower.BucketLow, upper.BucketHigh
	case Range, TimeRange:
		if len(lower.KeyHigh) == 0 || !bytes.Equal(lower.KeyHigh, upper.KeyLow) {
			return joined, fmt.Errorf("tablet %d does not follow tablet %d", upper.ID, lower.ID)
		}
		joined.KeyLow, joined.KeyHigh = lower.KeyLow, upper.KeyHigh
	default:
		return joined, fmt.Errorf("table %s has one tablet", t.QualifiedName())
	}
	return joined, nil
}
