package flightserver

import (
	"sync"
	"time"
)

// The timeouts for listing an Iceberg catalog, with and without its name in the request.
const (
	namedListingTime   = 2 * time.Minute
	unnamedListingTime = 5 * time.Second
	// After a catalog has exceeded unnamedListingTime, its timeout is lateListingTime for latePeriod.
	lateListingTime, latePeriod = 100 * time.Millisecond, time.Minute
)

// listingTimeouts shortens the timeout of a slow catalog, so that it does not delay every listing of Skein's own
// tables. The zero value is ready for use.
type listingTimeouts struct{ lateAt sync.Map }

// limit returns a catalog's timeout in a listing that does not name it.
func (p *listingTimeouts) limit(catalog string, now time.Time) time.Duration {
	if at, ok := p.lateAt.Load(catalog); ok && now.Sub(at.(time.Time)) < latePeriod {
		return lateListingTime
	}
	return unnamedListingTime
}

// exceeded records that a catalog has timed out.
func (p *listingTimeouts) exceeded(catalog string, limit time.Duration, now time.Time) {
	if limit == unnamedListingTime {
		p.lateAt.Store(catalog, now)
	}
}
