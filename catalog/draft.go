package catalog

// Over returns the table as its holder sees a stored description of it. That is the stored one,
// unless t is a Draft. A draft keeps its definition and its version, and takes the stored tablets.
func (t *Table) Over(stored *Table) *Table {
	if !t.Draft {
		return stored
	}
	d := *t
	d.Tablets, d.Layout, d.Replicas, d.Partitioning = stored.Tablets, stored.Layout, stored.Replicas, stored.Partitioning
	d.Partitioning.Columns = d.SameColumns(stored, stored.Partitioning.Columns) // A split may have partitioned it.
	return &d
}
