package storage

// OldestTimestamp is the least timestamp at which the replica can be read. It never falls.
func (t *Tablet) OldestTimestamp() uint64 { return t.view.Load().horizon }

// HistoryBytes estimates the encoded size of the deleted rows that the replica keeps.
func (t *Tablet) HistoryBytes() (n uint64) {
	for _, s := range t.view.Load().manifest {
		n += uint64(s.Meta.ChunkBytes) * uint64(s.Meta.Rows-s.LiveRows()) / uint64(s.Meta.Rows)
	}
	return n
}
