package storage

// Shortage returns how many bytes a volume lacks of the free share below which history gives
// way, or 0. As in df, the size is the used bytes plus the available ones.
func (s *Store) Shortage(available, size uint64) uint64 {
	wanted := size / 100 * uint64(s.opts.HistoryMinFree)
	return wanted - min(wanted, available)
}
