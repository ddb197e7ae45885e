package cost

import "skein/internal/base/threshold"

// hashedRowBytes is what each row beyond threshold.CachedBuildRows adds to the cost of a hash
// table, however well its columns are compressed.
const hashedRowBytes = 24

// HashedBytes weighs the rows as the build side of a join.
func (e Estimate) HashedBytes() uint64 {
	return SaturatingAdd(e.Bytes, SaturatingMul(e.Rows-min(e.Rows, threshold.CachedBuildRows.Uint()), hashedRowBytes))
}
