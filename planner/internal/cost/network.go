package cost

// RowOverhead is the fixed cost of sending one row, in bytes of equal cost.
const RowOverhead = 16

// NetworkCost returns the cost of sending all rows once, in bytes.
func (e Estimate) NetworkCost() uint64 {
	return SaturatingAdd(e.SentBytes(), SaturatingMul(e.Rows, RowOverhead))
}
