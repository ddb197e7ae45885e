package mem

import (
	"errors"
	"strings"
	"testing"

	"skein/sqlstate"
)

func TestSpillLimitFollowsTheVolume(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		limit, free, size, want int64 // MiB
		hint                    string
	}{
		"default":        {0, 10_000, 50_000, 8000, "spill_limit"},
		"set lower":      {100, 10_000, 50_000, 100, "spill_limit"},
		"set higher":     {9000, 10_000, 50_000, 9000, "spill_limit"},
		"nearly full":    {9000, 300, 50_000, 44, "spill_dir"},
		"a small volume": {0, 60, 60, 48, "spill_dir"},
	} {
		s := NewSpillSpace("unused", uint64(c.limit*mib), nil, nil)
		var written int64
		s.measure = func(string) (volume, error) { return volume{free: (c.free - written) * mib, size: c.size * mib}, nil }
		err := s.Reserve("sort", mib)
		for ; err == nil; err = s.Reserve("sort", mib) {
			written++
		}
		var e *sqlstate.Error
		if !errors.As(err, &e) || e.Code != sqlstate.DiskFull || !strings.Contains(e.Hint, c.hint) || written != c.want {
			t.Errorf("%s: %v after %d MiB, want %d MiB", name, err, written, c.want)
		}
	}
}
