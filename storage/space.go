package storage

import "skein/storage/internal/kv"

// Space describes the volume of a store, in bytes.
type Space struct {
	// Free is what the process may still write. Total is the used bytes plus Free, as in df.
	Free, Total int64
	// Reserve is the part of Free that rows may not use; see Options.ReserveBytes.
	Reserve int64
}

// Space measures the store's volume. It returns false for a store in memory, for a store
// without a reserve, and if the system does not tell.
func (s *Store) Space() (Space, bool) {
	if s.opts.Memory != nil || s.opts.ReserveBytes < 0 {
		return Space{}, false
	}
	free, total, err := s.db.Volume()
	return Space{Free: int64(free), Total: total, Reserve: s.opts.ReserveBytes}, err == nil && total > 0
}

// Spare returns by how much the free space exceeds what CheckSpaceFor(bytes) asks for. It is
// negative if that check fails.
func (s Space) Spare(bytes int64) int64 { return s.Free - kv.Threshold(s.Reserve+bytes, s.Total) }

// Stalled returns error 53100 while the volume is so full that even the node's reserve is used up.
func (s *Store) Stalled() error { return s.db.Stalled() }

// MayOverdraw reports whether the node's reserve lets Apply accept the bytes of rows while CheckSpace fails.
func (s *Store) MayOverdraw(bytes int64) bool { return s.db.MayOverdraw(bytes) }

// CheckSpace returns error 53100 if less than the reserve is free. Call it before proposing rows: Apply also checks,
// but its error stops the replica.
func (s *Store) CheckSpace() error { return s.CheckSpaceFor(0) }

// CheckSpaceFor is CheckSpace for bytes more than the reserve.
func (s *Store) CheckSpaceFor(bytes int64) error {
	return s.db.CheckSpace(bytes)
}
