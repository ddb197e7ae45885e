package exec

import (
	"sync/atomic"

	"skein/sqlstate"
)

// volume is the space of a file system, in bytes. A size of 0 means unknown.
type volume struct{ free, size int64 }

const (
	// volumeReserve is what spilling leaves free for the database's own writes. On
	// a small volume it leaves a tenth.
	volumeReserve = 256 << 20
	// volumeCheckBytes is how much a fragment spills between two looks at the volume.
	volumeCheckBytes = 1 << 20
)

// take counts bytes that are about to be written against the fragment's limit.
func (s *spillSpace) take(operator string, bytes int) error {
	n := int64(bytes)
	if err := s.check(operator, s.used.Add(n)-n, n); err != nil {
		s.used.Add(-n)
		return err
	}
	for _, count := range []*atomic.Int64{s.total, s.written} {
		if count != nil {
			count.Add(n)
		}
	}
	return nil
}

// check decides whether a fragment that holds some bytes on disk may write more.
func (s *spillSpace) check(operator string, held, more int64) error {
	const exceeded = "%s has more rows than fit in memory and in the spill budget of %s"
	if s.limit > 0 && uint64(held+more) > s.limit {
		return sqlstate.New(sqlstate.DiskFull, exceeded, operator, formatBytes(int64(s.limit))).
			WithHint("Raise the setting spill_limit on the gateway and the workers, or %s.", keepFewerRows)
	}
	if held/volumeCheckBytes == (held+more)/volumeCheckBytes {
		return nil
	}
	v, err := s.measure(s.dir)
	if err != nil {
		return ioError(operator, err)
	}
	if v.size == 0 {
		return nil
	}
	if reserve := min(volumeReserve, v.size/10); v.free-more < reserve {
		return sqlstate.New(sqlstate.DiskFull, "%s cannot spill %s more: %s are free on the volume of %s, and %s must stay free",
			operator, formatBytes(more), formatBytes(v.free), s.dir, formatBytes(reserve)).
			WithHint("Free disk space, set spill_dir to a larger volume, or %s.", keepFewerRows)
	}
	if limit := (v.free + held) / 5 * 4; s.limit == 0 && held+more > limit {
		return sqlstate.New(sqlstate.DiskFull, exceeded+", which is 80 %% of the free space in %s", operator, formatBytes(limit), s.dir).
			WithHint("Free disk space, set spill_dir to a larger volume, set spill_limit, or %s.", keepFewerRows)
	}
	return nil
}
