package consensus

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/consensus/internal/ledger"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

// defaultScrubBytes is the default of Config.ScrubBytes. At this rate a node reads 100 GB in seven hours.
const defaultScrubBytes = 4 << 20

// scrubber slowly and repeatedly verifies all data of the local replicas, so that corruption is found and repaired
// while the other replicas are still intact. Its position is in the ledger, so a restart does not set it back.
type scrubber struct {
	host  *Host
	rate  byteRate
	bytes atomic.Uint64 // read so far
}

func (s *scrubber) interval() time.Duration {
	if s.host.cfg.ScrubBytes < 0 {
		return 0
	}
	return cmp.Or(s.host.cfg.ScrubEvery, s.host.localMetadata().SettingDuration(metastore.SettingScrubInterval))
}

// tasks makes a damaged replica urgent, because its damaged rows may have been deleted since.
func (s *scrubber) tasks() (list []checkTask) {
	for _, r := range s.host.replicas.all() {
		if r.isOpen() && r.health() == nil {
			record := s.host.ledger.Get(r.tabletID)
			list = append(list, checkTask{group: r.tabletID, last: cmp.Or(record.Scrubbed, record.Since), urgent: record.Damage != ""})
		}
	}
	return list
}

func (s *scrubber) check(ctx context.Context, id catalog.TabletID) {
	r, err := s.host.replicas.running(id)
	if err != nil || s.rate.wait(ctx, checkOverheadBytes) != nil {
		return
	}
	known := s.host.ledger.Get(id)
	at := known.Position
	if known.Damage != "" { // Only a whole scrub can show that the damage is gone.
		at = storage.VerifyPosition{}
	}
	err = s.scrub(ctx, r, &at, func(ctx context.Context, bytes int) error {
		s.host.ledger.Update(id, r.replica, func(record *ledger.Record) { record.Position = at })
		return s.rate.wait(ctx, bytes)
	})
	expected := ctx.Err() != nil || errors.Is(err, storage.ErrClosed) || sqlstate.CodeOf(err) == sqlstate.DataCorrupted
	if err != nil && !expected {
		r.log.Warn("scrubbing a tablet failed", "error", err)
	}
}

// scrub verifies a replica from a position on, and records the outcome.
func (s *scrubber) scrub(ctx context.Context, r *replica, at *storage.VerifyPosition, pace storage.Pace) error {
	wasDamaged, whole := s.host.ledger.Get(r.tabletID).Damage != "", *at == storage.VerifyPosition{}
	err := storage.VerifyFrom(ctx, r.sm.tablet, at, func(ctx context.Context, bytes int) error {
		s.bytes.Add(uint64(bytes))
		return pace(ctx, bytes)
	})
	switch {
	case sqlstate.CodeOf(err) == sqlstate.DataCorrupted:
		s.host.damaged(r, err)
	case err != nil:
		return err
	case wasDamaged && whole:
		clearDamage(r)
	}
	s.host.ledger.Update(r.tabletID, r.replica, func(record *ledger.Record) {
		record.Scrubbed, record.Position = walltime.Now().UnixMilli(), storage.VerifyPosition{}
	})
	return err
}
