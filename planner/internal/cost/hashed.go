package cost

// Each row beyond cachedRows adds hashedRowBytes to the cost of a hash table, however well
// its columns are compressed.
const (
	cachedRows     = 1 << 14
	hashedRowBytes = 24
)

// HashedBytes weighs the rows as the build side of a join.
func (e Estimate) HashedBytes() uint64 {
	return SaturatingAdd(e.Bytes, SaturatingMul(e.Rows-min(e.Rows, cachedRows), hashedRowBytes))
}
