// Package unpack reads compressed streams and the members of ZIP archives, in bounded memory
// and with a limit on their expansion.
package unpack

import (
	"cmp"
	"io"
	"math"

	"github.com/dustin/go-humanize"

	"skein/sqlstate"
)

const (
	// DefaultRatio is how many times its own size a file may expand to.
	DefaultRatio = 200
	// freeBytes is what a file of any size may expand to.
	freeBytes = 256 << 20
)

// Limit bounds what a file may expand to, so that a small file cannot fill a disk or occupy
// a node for hours.
type Limit struct {
	Ratio  int64  // 0 for DefaultRatio
	Option string // how the user spells the option that sets Ratio
	// Shares is the number of files that share freeBytes, or 0.
	Shares int
}

// Check fails with 54000 if a file of stored bytes may not expand to expanded bytes.
func (l Limit) Check(stored, expanded int64) error {
	ratio := cmp.Or(l.Ratio, DefaultRatio)
	if stored > math.MaxInt64/ratio {
		return nil
	}
	allowed := max(stored*ratio, freeBytes/int64(max(l.Shares, 1)))
	if expanded <= allowed {
		return nil
	}
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the file of %s expands to more than %s, and the limit is %d times its size",
		humanize.IBytes(uint64(stored)), humanize.IBytes(uint64(allowed)), ratio).
		WithHint("If you trust the file, raise the factor with %s.", l.Option)
}

// Reader returns r, the content of a file of stored bytes. It fails once Check does.
func (l Limit) Reader(r io.Reader, stored int64) io.Reader {
	return &limited{r: r, limit: l, stored: stored}
}

type limited struct {
	r            io.Reader
	limit        Limit
	stored, read int64
}

func (l *limited) Read(p []byte) (int, error) {
	n, err := l.r.Read(p)
	l.read += int64(n)
	if err := l.limit.Check(l.stored, l.read); err != nil {
		return 0, err
	}
	return n, err
}
