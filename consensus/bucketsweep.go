package consensus

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/google/uuid"

	"skein/consensus/internal/datadir"
	"skein/consensus/internal/sweep"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/cadence"
	"skein/internal/metastore"
	"skein/internal/metastore/sweepstate"
	"skein/sqlstate"
)

const (
	// sweepTick is the longest time between two searches of the meta group's leader for another cluster with its id.
	sweepTick = time.Minute
	// sweepRequests bounds the requests that a round has in flight.
	sweepRequests = 16
	// sweepStepTimeout ends a search that hangs.
	sweepStepTimeout = 5 * time.Minute
	// sweepRoundTimeout ends a round that hangs. Its scrub may take one interval more.
	sweepRoundTimeout = 6 * time.Hour
)

// sweeper fails with SQLSTATE 55000 on a worker that cannot have objects.
func (c *Checks) sweeper() (*sweep.Sweeper, error) {
	h := c.host
	cluster := cmp.Or(h.cfg.ClusterID, h.localMetadata().ClusterID) // The directory of an early release has no id.
	if h.cfg.Bucket == nil {
		return nil, sqlstate.New(sqlstate.ObjectNotInState, "worker %d has no bucket", h.cfg.NodeID).WithHint("Give all workers the setting bucket.")
	}
	if cluster == "" {
		return nil, sqlstate.New(sqlstate.ObjectNotInState, "the cluster has no id, and so no objects in the bucket")
	}
	return &sweep.Sweeper{
		Cluster: cluster, Bucket: h.cfg.Bucket, Meta: sweepMeta{h}, Workers: &c.comparer,
		Log: h.log, Token: uuid.NewString, Parallel: sweepRequests, Deleted: &c.swept,
	}, nil
}

// checkBucket is sweep.Sweeper.Check for the store, which opens before the host.
func (n *Node) checkBucket(ctx context.Context) (sweepstate.State, error) {
	checks := n.checks.Load()
	if checks == nil {
		return sweepstate.State{}, ErrNotReady
	}
	s, err := checks.sweeper()
	if err != nil {
		return sweepstate.State{}, err
	}
	return s.Check(ctx)
}

// sweepBucket sweeps while this node leads the meta group, until ctx ends.
func (n *Node) sweepBucket(ctx context.Context) {
	if !n.recordSalvage(ctx) || n.host.cfg.Bucket == nil {
		return
	}
	for cadence.Sleep(ctx, time.Second) {
		if !n.leadsSweep() {
			continue
		}
		if s, err := n.host.checks.sweeper(); err == nil { // A cluster that has uploaded has an id.
			n.leadSweep(ctx, s)
		}
	}
}

func (n *Node) leadsSweep() bool {
	return n.meta.IsLeader() && n.meta.Local().Sweep.InUse() && n.host.checks.comparer.remote.Load() != nil
}

func sweepSettings(s *metastore.MetaSnapshot) sweep.Settings {
	return sweep.Settings{
		Interval:      s.SettingDuration(metastore.SettingBucketSweepInterval),
		Delay:         s.SettingDuration(metastore.SettingBucketSweepDelay),
		ScrubInterval: s.SettingDuration(metastore.SettingBucketScrubInterval),
	}
}

// leadSweep advances the sweep's clock and starts its rounds, until the node loses the leadership.
func (n *Node) leadSweep(ctx context.Context, s *sweep.Sweeper) {
	var rounds sync.WaitGroup
	defer rounds.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	running := make(chan struct{}, 1)
	// The first step is a Check: a copy of the cluster must show itself at once, and a fork must write its pin.
	checked := n.sweepStep(ctx, s.Check)
	for {
		from := n.meta.Local().Sweep.Clock
		waited, leads := n.awaitSweepTick(ctx)
		if !leads {
			return
		}
		if !checked {
			checked = n.sweepStep(ctx, s.Check)
			continue
		}
		ticked := n.sweepStep(ctx, func(ctx context.Context) (sweepstate.State, error) { return s.Tick(ctx, from, waited) })
		if !ticked || len(running) > 0 {
			continue
		}
		if local := n.meta.Local(); sweepSettings(local).Due(local.Sweep) {
			running <- struct{}{}
			rounds.Go(func() {
				n.sweepRound(ctx, s, sweepSettings(local))
				<-running
			})
		}
	}
}

// awaitSweepTick waits for one tick. A pause of the process does not make the result greater.
func (n *Node) awaitSweepTick(ctx context.Context) (waited time.Duration, leads bool) {
	for began := time.Now(); ctx.Err() == nil && n.leadsSweep(); {
		tick := min(cmp.Or(sweepSettings(n.meta.Local()).Interval, sweepTick), sweepTick)
		left := tick - time.Since(began)
		if left <= 0 {
			return tick, true
		}
		syncutil.Sleep(ctx, min(left, time.Second))
	}
	return 0, false
}

// sweepStep runs a Check or a Tick, and reports whether it has succeeded. No round starts after a failure, so it takes the
// place of the last round's report.
func (n *Node) sweepStep(ctx context.Context, step func(context.Context) (sweepstate.State, error)) bool {
	limited, cancel := context.WithTimeout(ctx, sweepStepTimeout)
	defer cancel()
	_, err := step(limited)
	if err == nil || ctx.Err() != nil || !n.leadsSweep() {
		return err == nil
	}
	n.log.Warn("the sweep cannot use the bucket, will retry", "error", err)
	if state := n.meta.Local().Sweep; state.Report.Failure == "" {
		if _, err := (sweepMeta{n.host}).Update(ctx, sweepstate.Update{Report: sweep.Failed(state.Report, err), Round: state.LastRound}); err != nil {
			n.log.Debug("recording the sweep's failure has failed", "error", err)
		}
	}
	return false
}

func (n *Node) sweepRound(ctx context.Context, s *sweep.Sweeper, settings sweep.Settings) {
	limited, cancel := context.WithTimeout(ctx, sweepRoundTimeout+settings.Interval)
	defer cancel()
	if err := s.Round(limited, settings); err != nil && ctx.Err() == nil {
		n.log.Warn("a round of the bucket's sweep has failed", "error", err)
	}
}

// recordSalvage suspends the sweep after a salvage of the node's directory. It returns false if ctx ends first.
func (n *Node) recordSalvage(ctx context.Context) bool {
	for meta := (sweepMeta{n.host}); datadir.Salvaged(n.cfg.DataDir); {
		state, err := meta.State(ctx)
		if err == nil && state.InUse() {
			_, err = meta.Update(ctx, sweepstate.Update{Stop: sweepstate.Salvaged, Since: state.Resumed})
		}
		if err == nil {
			err = datadir.ForgetSalvage(n.cfg.DataDir)
		}
		if err != nil {
			if !syncutil.Sleep(ctx, registerPause) {
				return false
			}
			n.log.Warn("the meta group has not recorded the salvage yet, will retry", "error", err)
		}
	}
	return true
}
