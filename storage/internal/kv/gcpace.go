package kv

import (
	"context"
	"errors"
	"time"

	"skein/storage/internal/valuelog"
)

// A pass visits all keys. It is therefore due only when the deleted bytes are a fixed share of the live ones, which makes
// its cost proportional to the garbage. Garbage that is less, or that no batch has counted, waits for a pass at a fixed
// rate of keys.
const (
	reclaimEvery = 5 * time.Second
	deletedShare = 128
	keysPerTick  = 20_000
	// After filesPerPass new files, a pass checks whether files should be larger.
	filesPerPass = 128
)

// pace is what decides when the next pass is due.
type pace struct {
	keys, live int64  // at the last survey; live is in bytes
	active     uint32 // the file that was being written then
	ticks      int64  // since then
}

// Run makes the passes that are due until the collector is stopped.
func (r *Collector) Run() {
	db := r.db
	if db.opts.Memory != nil {
		return
	}
	ticker := time.NewTicker(reclaimEvery)
	defer ticker.Stop()
	db.garbage.Store(true) // of the last run
	for again := false; ; {
		var asked chan struct{}
		select {
		case <-r.stop:
			return
		case <-ticker.C:
		case asked = <-db.passes:
		}
		db.advised = valuelog.StopReadahead(db.badger, db.advised)
		if due := r.tick(); !due && !again && asked == nil {
			continue
		}
		db.reclaiming.Store(true)
		err := r.pass(asked != nil)
		db.reclaiming.Store(false)
		if asked != nil {
			close(asked)
		}
		if again = errors.Is(err, context.DeadlineExceeded); err != nil && !again && !errors.Is(err, ErrStopped) {
			db.garbage.Store(true)
			db.opts.Logger.Warn("reclaiming disk space failed, will retry", "error", err)
		}
	}
}

// tick counts an interval, and reports whether a pass is due.
func (r *Collector) tick() bool {
	db, p := r.db, &r.pace
	p.ticks++
	if !db.garbage.Load() {
		return false
	}
	active, _ := db.files.ValueLogEnd()
	muchDeleted := db.deleted.Load() >= max(p.live/deletedShare, db.baseFileBytes()/8)
	longAgo, grown := p.ticks*keysPerTick >= p.keys, active-p.active >= filesPerPass
	return muchDeleted || longAgo || grown || db.nearlyFull()
}

// beginSurvey starts to count towards the next pass.
func (r *Collector) beginSurvey() {
	r.db.garbage.Store(false)
	r.db.deleted.Store(0)
	r.pace.ticks = 0
	r.pace.active, _ = r.db.files.ValueLogEnd()
}

func (db *DB) nearlyFull() bool { return db.CheckSpace(8*db.baseFileBytes()) != nil }
