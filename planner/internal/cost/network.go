package cost

// Overheads of an exchange, in bytes of equal cost.
const (
	// RowOverhead is the fixed cost of sending one row.
	RowOverhead = 16
	// ShuffleOverhead is the fixed cost of a shuffle, which sends many small messages.
	// It makes a broadcast cheaper for a small input.
	ShuffleOverhead = 128 << 10
)

// NetworkCost returns the cost of sending all rows once, in bytes.
func (e Estimate) NetworkCost() uint64 {
	return SaturatingAdd(e.Bytes, SaturatingMul(e.Rows, RowOverhead))
}
