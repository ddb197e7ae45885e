package flightserver

import (
	"sync"
	"time"
)

// How long a listing waits for an Iceberg catalog.
const (
	namedListingTime   = 2 * time.Minute
	unnamedListingTime = 5 * time.Second
	// lateListingTime replaces unnamedListingTime for latePeriod, after a catalog has exceeded that.
	lateListingTime, latePeriod = 100 * time.Millisecond, time.Minute
)

// timeout keeps a slow catalog from delaying every listing of Skein's own tables. The zero value is ready for use.
type timeout struct{ lateAt sync.Map }

// limit returns the time for a catalog in a listing that does not name it.
func (p *timeout) limit(catalog string, now time.Time) time.Duration {
	if at, ok := p.lateAt.Load(catalog); ok && now.Sub(at.(time.Time)) < latePeriod {
		return lateListingTime
	}
	return unnamedListingTime
}

// exceeded notes that a catalog has used up its limit.
func (p *timeout) exceeded(catalog string, limit time.Duration, now time.Time) {
	if limit == unnamedListingTime {
		p.lateAt.Store(catalog, now)
	}
}
