package worker

import (
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/internal/base/fairshare"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/worker/internal/encoders"
	"skein/worker/internal/locktable"
)

// writeConfig holds the fields of Config that the writeService reads.
type writeConfig struct {
	maxWrites       int
	encodeWorkers   int
	stageInFlight   int
	writeBytes      int64
	inlineBytes     int
	readDoubtWait   time.Duration
	resolveAfter    time.Duration
	resolveInterval time.Duration
	stagedIdle      time.Duration
	stagedAlone     time.Duration
}

// writeService stages incoming rows and takes part in two-phase commit for the
// local tablets. It is safe for concurrent use.
type writeService struct {
	serviceEnv
	cfg        writeConfig
	streams    *fairshare.Semaphore // one for each admitted upload or fragment
	openWrites atomic.Int64         // their writes, one per tablet
	encoders   *encoders.Pool
	memory     *fairshare.Semaphore // bytes of all writes
	resolver   *resolver
	locks      *locktable.Table
	mover      lockMover
	tableWaits tableWaits
	committing asyncCommits

	uploadMeters uploadMeters

	snapshots snapshots

	// These count the rows of patchWrites whose unchanged columns were shared, or copied.
	sharedRows, copiedRows atomic.Uint64

	floor metastore.CommitFloor
}

// lockObserver is a Node that avoids moving the leaders that hold locks.
type lockObserver interface {
	ObserveLocks(locked func(catalog.TabletID) bool)
}

func newWriteService(env serviceEnv, cfg *Config) *writeService {
	s := &writeService{
		serviceEnv: env,
		cfg: writeConfig{
			maxWrites:       cfg.MaxWrites,
			encodeWorkers:   cfg.EncodeWorkers,
			stageInFlight:   cfg.StageInFlight,
			writeBytes:      cfg.WriteBytes,
			inlineBytes:     cfg.InlineBytes,
			readDoubtWait:   cfg.ReadDoubtWait,
			resolveAfter:    cfg.ResolveAfter,
			resolveInterval: cfg.ResolveInterval,
			stagedIdle:      cfg.StagedIdle,
			stagedAlone:     cfg.StagedAlone,
		},
		streams:  fairshare.NewSemaphore(int64(cfg.MaxWrites)),
		encoders: encoders.New(cfg.EncodeWorkers),
		memory:   fairshare.NewSemaphore(cfg.WriteBytes),
	}
	s.resolver, s.locks, s.snapshots.reported = newResolver(s), locktable.New(s.now, s.node.Clock().Now), map[string]reportedSnapshot{}
	if balancer, ok := s.node.(lockObserver); ok {
		balancer.ObserveLocks(s.locks.HeldOpen)
	}
	s.mover.service = s
	if node, ok := s.node.(realNode); ok {
		consensus.MoveLocksWith(node.node.Host(), &s.mover)
	}
	return s
}

// openStreams returns the number of writes in progress.
func (s *writeService) openStreams() int { return int(s.streams.Held()) }

// admit acquires a write slot for an upload or a writing fragment, or fails if none is free. One slot covers any number
// of tablets.
func (s *writeService) admit(user fairshare.User) (release func(), err error) {
	if !s.streams.TryAcquire(user, 1) {
		return nil, flightproto.WithReason(flightproto.Reservation,
			sqlstate.New(sqlstate.TooManyRequests, "worker has %d writes open, which is its limit", s.cfg.maxWrites).
				WithHint("Retry when other writes have finished."))
	}
	return func() { s.streams.Release(user, 1) }, nil
}

// share returns how many bytes the writes of one slot may buffer. A tablet gets at most an eighth of WriteBytes, and
// all slots together get half.
func (s *writeService) share(tablets int64) int64 {
	const least = 1 << 20
	return max(min(tablets*(s.cfg.writeBytes/8), s.cfg.writeBytes/(2*max(s.streams.Held(), 1))), least)
}

// pendingShare is the share of one write, assuming that all slots have equally many writes.
func (s *writeService) pendingShare() int64 {
	const least = 4 << 10
	each := max(s.openWrites.Load()/max(s.streams.Held(), 1), 1)
	return max(s.share(each)/each, least)
}
