package storage

import "skein/storage/internal/disk"

// Replaying reports whether the store in a folder has gone back to a checkpoint, and EndReplay was not called since.
func Replaying(dir string) bool { return disk.Replaying(dir) }

// EndReplay records that all replicas have applied their Raft logs, so that the store alone is consistent again.
func (s *Store) EndReplay() error {
	if err := s.Sync(); err != nil {
		return err
	}
	return disk.EndReplaying(s.opts.Dir)
}
