package consensus

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/sqlstate"
	"skein/storage"
)

// Defaults of Config. At this rate a node reads 100 GB in seven hours.
const (
	defaultScrubBytes = 4 << 20
	defaultScrubEvery = 6 * time.Hour
)

// scrubHost is the part of Host that a scrubber uses.
type scrubHost interface {
	Tablets() []TabletStatus
	Tablet(catalog.TabletID) (*storage.Tablet, bool)
	ReportDamage(catalog.TabletID, error) bool
}

// scrubber slowly and repeatedly verifies all data of the local replicas, so that corruption is found and repaired
// while the other replicas are still intact.
type scrubber struct {
	host  scrubHost
	rate  int64         // Config.ScrubBytes
	every time.Duration // Config.ScrubEvery
	log   *slog.Logger
}

func newScrubber(h *Host) *scrubber {
	return &scrubber{host: h, rate: h.cfg.ScrubBytes, every: h.cfg.ScrubEvery, log: h.log}
}

func (s *scrubber) run(ctx context.Context) {
	if s.rate < 0 {
		return
	}
	for syncutil.Sleep(ctx, s.every) {
		for _, status := range s.host.Tablets() {
			store, ok := s.host.Tablet(status.Tablet)
			if !ok {
				continue
			}
			err := store.Verify(ctx, s.pace)
			switch {
			case ctx.Err() != nil:
				return
			case sqlstate.CodeOf(err) == sqlstate.DataCorrupted:
				s.host.ReportDamage(status.Tablet, err)
			case err != nil && !errors.Is(err, storage.ErrClosed):
				s.log.Warn("scrubbing a tablet failed", "tablet", uint64(status.Tablet), "error", err)
			}
		}
	}
}

// pace sleeps for the time that reading so many bytes should take at the configured rate.
func (s *scrubber) pace(ctx context.Context, bytes int) error {
	if !syncutil.Sleep(ctx, time.Duration(float64(bytes)/float64(s.rate)*float64(time.Second))) {
		return context.Cause(ctx)
	}
	return nil
}
