package mem

import (
	"errors"
	"fmt"
	"math"
	"os"
	"sync/atomic"
	"syscall"

	"skein/sqlstate"
)

// SpillSpace is the disk quota and directory for the spill files of one fragment. It is
// safe for concurrent use.
type SpillSpace struct {
	dir     string
	limit   uint64 // bytes, 0 to derive it from the free space
	measure func(dir string) (volume, error)
	used    *atomic.Int64
	quota   *spillQuota // of the query, or nil
	budget  *Budget     // of the buffers
	// total and written count the bytes ever written, by all operators and by one. Either may be nil.
	total, written *atomic.Int64
}

// NewSpillSpace returns a space of limit bytes in dir. A limit of 0 means four fifths of
// the free disk space. total, if not nil, counts all bytes written.
func NewSpillSpace(dir string, limit uint64, budget *Budget, total *atomic.Int64) *SpillSpace {
	return &SpillSpace{dir: dir, limit: limit, measure: volumeOf, used: new(atomic.Int64), quota: quotaOf(budget), budget: budget, total: total}
}

// Budget returns the budget that the buffers of spill files count against.
func (s *SpillSpace) Budget() *Budget { return s.budget }

// Used returns the bytes that are on disk now.
func (s *SpillSpace) Used() int64 { return s.used.Load() }

// Limit returns the lower of the limits that are set for the fragment and for its query, or math.MaxInt64.
func (s *SpillSpace) Limit() int64 {
	limit := int64(math.MaxInt64)
	if s.limit > 0 {
		limit = int64(min(s.limit, math.MaxInt64))
	}
	if s.quota != nil {
		limit = min(limit, s.quota.limit)
	}
	return limit
}

// Release returns bytes that Reserve took.
func (s *SpillSpace) Release(bytes int64) {
	s.used.Add(-bytes)
	s.quota.add(-bytes)
}

// Metered returns a view of the space for one operator. The view counts its writes in
// written and charges its buffers to budget.
func (s *SpillSpace) Metered(written *atomic.Int64, budget *Budget) *SpillSpace {
	own := *s
	own.written, own.budget = written, budget
	return &own
}

// CreateTemp creates a file and unlinks it, so that it cannot outlive the process.
func (s *SpillSpace) CreateTemp(operator string) (*os.File, error) {
	file, err := os.CreateTemp(s.dir, "skein-spill-*")
	if err != nil {
		return nil, sqlstate.New(sqlstate.IOError, "%s cannot spill to disk: %w", operator, err).
			WithHint("Check that the spill directory exists and is writable.")
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(fmt.Errorf("unlinking a spill file: %w", err), file.Close())
	}
	return file, nil
}

// SpillError adds a SQLSTATE to an I/O error on a spill file.
func SpillError(operator string, err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return sqlstate.New(sqlstate.DiskFull, "%s cannot spill to disk, 0 bytes are free: %w", operator, err).
			WithHint("Free disk space, set spill_dir to a larger volume, or %s.", keepFewerRows)
	}
	return sqlstate.New(sqlstate.IOError, "%s cannot spill to disk: %w", operator, err)
}

// volume is the space of a file system, in bytes. A size of 0 means unknown.
type volume struct{ free, size int64 }

const (
	// volumeReserve is what spilling leaves free for the database's own writes. On
	// a small volume it leaves a tenth.
	volumeReserve = 256 << 20
	// volumeCheckBytes is how much a fragment spills between two looks at the volume.
	volumeCheckBytes = 1 << 20
)

// Reserve accounts for bytes that are about to be written. It fails if they exceed the
// limit or would leave the volume too full.
func (s *SpillSpace) Reserve(operator string, bytes int) error {
	n := int64(bytes)
	err := s.check(operator, s.used.Add(n)-n, n)
	if !s.quota.add(n) {
		err = s.quota.exceeded(operator)
	}
	if err != nil {
		s.Release(n)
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
func (s *SpillSpace) check(operator string, held, more int64) error {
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
		return SpillError(operator, err)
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
