package storage

import "skein/storage/internal/records"

// Records returns the group with the given id, empty if it never existed. If it
// cannot be opened every method but Applied returns the reason.
func (s *Store) Records(id uint64) *Records {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.records[id]; r != nil && !s.db.Closed() {
		return r
	}
	r, ok := records.Open(s.db, id)
	if ok {
		s.records[id] = r
	}
	return r
}
