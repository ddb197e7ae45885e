package scheduler

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

const (
	// surveyEvery is the default interval between surveys, which check the sizes and loads of tablets.
	surveyEvery = 5 * time.Second
	// busySurveys is the number of consecutive surveys above split_load after which a tablet counts as busy.
	busySurveys = 6
	// Two tablets are merged only if together they stay below split_bytes and split_load divided by mergeDivisor. The
	// gap keeps the result from being split again.
	mergeDivisor = 8
	// autoTablets is the number of tablets per node from which a table is no longer split for load.
	autoTablets = 4
)

// tabletLoad is a tablet's load as the surveys have measured it.
type tabletLoad struct {
	operations uint64 // of the replica, at the last survey
	endRow     uint64 // its next row id then
	at         time.Time
	rate       uint64 // per second
	work       uint64 // rate, plus the written rows as operations
	busy       int    // consecutive surveys above split_load
}

// survey measures the tablets that this node leads. One goroutine calls it.
func (r *reshaper) survey(snapshot *metastore.MetaSnapshot, replicas []Replica) {
	large, bound := uint64(snapshot.SettingInt(metastore.SettingSplitBytes)), uint64(snapshot.SettingInt(metastore.SettingSplitLoad))
	loads, now := r.loads, time.Now()
	r.strained = map[catalog.TableID]bool{}
	for _, replica := range replicas {
		if !replica.Healthy || !replica.Leader {
			continue
		}
		load := loads[replica.Tablet]
		_, endRow := replica.Data.RowIDs()
		next := load.next(now, uint64(replica.Operations), endRow, bound)
		if load == nil {
			load = new(tabletLoad)
			loads[replica.Tablet] = load
		}
		*load = next
		if load.busy >= busySurveys || replica.Data.LiveBytes() > large {
			r.strained[replica.Data.Table().ID] = true
		}
	}
	maps.DeleteFunc(loads, func(_ catalog.TabletID, l *tabletLoad) bool { return !l.at.Equal(now) })
	maps.DeleteFunc(r.refused, func(id catalog.TabletID, _ uint64) bool { return loads[id] == nil })
	maps.DeleteFunc(r.indivisible, func(id catalog.TabletID, _ uint64) bool { return loads[id] == nil })
	r.observer.saturating = r.saturation.survey(snapshot, loads)
}

// errPostponed says that a due split or merge waits for others to end.
var errPostponed = errors.New("the cluster runs enough jobs")

// withinBudget starts a split or merge if the budget has room. start must pass its argument on as UnseenJobs.
func (r *reshaper) withinBudget(start func(unseen uint64) (metastore.TableReply, error)) error {
	snapshot := r.Meta.Local()
	if r.budget(snapshot).reshapes <= 0 {
		return errPostponed
	}
	unseen := unseenJobs(snapshot)
	_, err := start(unseen)
	if sqlstate.CodeOf(err) == sqlstate.ObjectInUse && unseenJobs(r.Meta.Local()) != unseen { // Another node was faster.
		return errPostponed
	}
	return err
}

// split starts a split within the budget. at is nil for the middle.
func (r *reshaper) split(ctx context.Context, id catalog.TabletID, at *catalog.Splitter) error {
	return r.withinBudget(func(unseen uint64) (metastore.TableReply, error) {
		return r.Meta.SplitTablet(ctx, metastore.SplitTablet{
			RequestID: uuid.NewString(), Tablet: id, At: at, Automatic: true, AtUnixMS: walltime.Now().UnixMilli(), UnseenJobs: unseen,
		})
	})
}

// startDue starts the due splits and merges of the surveyed tablets.
func (r *reshaper) startDue(ctx context.Context, snapshot *metastore.MetaSnapshot) {
	r.postponed = false
	shapes, gone := map[catalog.TableID]*shape{}, map[catalog.NodeID]bool{}
	for _, n := range snapshot.Nodes {
		gone[n.ID] = n.State == metastore.NodeRemoved || r.Host.Unreachable(n.RaftAddress)
	}
	for _, s := range r.observer.observe(snapshot, gone, time.Now()) {
		shapes[s.table.ID] = s
	}
	for _, t := range append(slices.Clip(snapshot.Tables), metastore.StateTables(snapshot)...) {
		if shapes[t.ID] == nil && !r.strained[t.ID] { // It is one small tablet.
			continue
		}
		policy, automatic := snapshot.SpreadPolicy(t)
		if !automatic || len(t.Tablets) >= metastore.MaxTablets {
			continue
		}
		var tried bool
		var err error
		var mayMerge func(lower, upper int) bool
		idle := !metastore.HasSplitOrMerge(snapshot, t.ID)
		if s := shapes[t.ID]; s != nil {
			tried, err = r.even(ctx, snapshot, s)
			mayMerge = func(lower, upper int) bool {
				return policy.Workers < 2 || s.staysEven(lower, upper) && !r.filling(&t.Tablets[lower]) && !r.filling(&t.Tablets[upper])
			}
		}
		if idle && !tried {
			err = r.suggest(ctx, snapshot, t, mayMerge)
		}
		r.postponed = errors.Is(err, errPostponed)
		if r.postponed {
			return
		}
		if err != nil && ctx.Err() == nil && sqlstate.CodeOf(err) != sqlstate.ObjectInUse {
			r.Logger.Warn("a tablet could not be split or merged", "table", t.QualifiedName(), "error", err)
		}
	}
}

// next returns the load after another survey. l is nil at the first survey.
func (l *tabletLoad) next(now time.Time, operations, endRow, bound uint64) tabletLoad {
	next := tabletLoad{operations: operations, endRow: endRow, at: now}
	if l == nil || operations < l.operations {
		return next
	}
	seconds := max(now.Sub(l.at).Seconds(), 0.001)
	next.rate = uint64(float64(operations-l.operations) / seconds)
	next.work = next.rate + uint64(float64(endRow-min(l.endRow, endRow))/rowsPerOperation/seconds)
	if bound > 0 && next.rate > bound {
		next.busy = l.busy + 1
	}
	return next
}

// inCooldown reports whether a tablet took part in a split or merge, even an aborted one, within reshape_pause.
func inCooldown(s *metastore.MetaSnapshot, id catalog.TabletID) bool {
	return reshapedLately(s, id, func(*metastore.Job, metastore.Reshape) bool { return true })
}

// reshapedLately reports whether a matching split or merge involved a tablet
// within reshape_pause.
func reshapedLately(s *metastore.MetaSnapshot, id catalog.TabletID, match func(*metastore.Job, metastore.Reshape) bool) bool {
	pause := s.SettingDuration(metastore.SettingReshapePause)
	for i := range s.Jobs {
		job := &s.Jobs[i]
		r, ok := job.Reshape()
		if !ok || walltime.Since(time.UnixMilli(job.UpdatedUnixMS)) >= pause || !match(job, r) {
			continue
		}
		for _, tablet := range append(r.Sources, r.Targets...) {
			if tablet.ID == id {
				return true
			}
		}
	}
	return false
}

// suggest starts one split of a table's tablets if any is due, and otherwise one merge. mayMerge takes the ordinals of
// two tablets.
func (r *reshaper) suggest(ctx context.Context, snapshot *metastore.MetaSnapshot, t *catalog.Table, mayMerge func(lower, upper int) bool) error {
	ctx, cancel := context.WithTimeout(ctx, reshapeTimeout)
	defer cancel()
	large := uint64(snapshot.SettingInt(metastore.SettingSplitBytes))
	for i := range t.Tablets {
		tablet := &t.Tablets[i]
		load := r.loads[tablet.ID]
		if load == nil || inCooldown(snapshot, tablet.ID) || r.refused[tablet.ID] == t.Layout+1 {
			continue
		}
		// Every query reads all tablets of a keyless table, so a split sheds no load.
		busy := !t.Keyless() && load.busy >= busySurveys && len(t.Tablets) < autoTablets*len(snapshot.Nodes)
		if replica, here := r.Host.Tablet(tablet.ID); here && spreadsByMoves(replica) {
			continue
		}
		if r.liveBytes(tablet.ID) <= large && !busy || r.checkCopy(snapshot, tablet) != nil {
			continue
		}
		err := r.split(ctx, tablet.ID, nil)
		if sqlstate.CodeOf(err) == sqlstate.FeatureNotSupported {
			r.refused[tablet.ID] = t.Layout + 1 // Do not retry until the table's layout changes.
			return err
		}
		return err
	}
	anyPair := t.Keyless() && len(snapshot.InUse()) > 1 // One node keeps the order of the rows.
	for i := range t.Tablets[:len(t.Tablets)-1] {
		next := i + 1
		for anyPair && r.loads[t.Tablets[i].ID] != nil && r.loads[t.Tablets[next].ID] == nil && next+1 < len(t.Tablets) {
			next++ // Any two tablets of a keyless table can be merged.
		}
		if lower, upper := &t.Tablets[i], &t.Tablets[next]; r.small(snapshot, lower, upper, large) && mayMerge(i, next) {
			err := r.withinBudget(func(unseen uint64) (metastore.TableReply, error) {
				return r.Meta.Submit(ctx, metastore.ReshapeTablets{
					RequestID: uuid.NewString(), Kind: metastore.JobMerge, Tablets: []catalog.TabletID{lower.ID, upper.ID},
					Automatic: true, AtUnixMS: walltime.Now().UnixMilli(), UnseenJobs: unseen,
				})
			})
			if sqlstate.CodeOf(err) == sqlstate.FeatureNotSupported {
				continue // Their replicas are on different nodes.
			}
			return err
		}
	}
	return nil
}

// spreadsByMoves reports whether a tablet of a keyless table is mostly cold. New rows go to other tablets anyway, and a split would
// download its rows, store them on each replica, and upload them again.
func spreadsByMoves(replica *storage.Tablet) bool {
	return replica.Table().Keyless() && replica.ColdBytes() > replica.Bytes()/2
}

// small reports whether two neighbouring tablets should be merged. Only tablets that came from a split or merge
// qualify, so those that a table was created with stay.
func (r *reshaper) small(snapshot *metastore.MetaSnapshot, lower, upper *catalog.Tablet, large uint64) bool {
	rate := uint64(0)
	for _, tablet := range []*catalog.Tablet{lower, upper} {
		replica, here := r.Host.Tablet(tablet.ID)
		if !here || replica.Seal().Sealed || !isSuccessor(snapshot, tablet.ID) || inCooldown(snapshot, tablet.ID) {
			return false
		}
		if load := r.loads[tablet.ID]; load != nil {
			rate += load.work
		}
	}
	busy, bytes := uint64(snapshot.SettingInt(metastore.SettingSplitLoad)), r.bytes(lower.ID)+r.bytes(upper.ID)
	return r.loads[lower.ID] != nil && bytes <= large/mergeDivisor && (busy == 0 || rate <= busy/mergeDivisor) && r.checkCopy(snapshot, lower, upper) == nil
}

// filling reports whether an ingest may be filling a tablet.
func (r *reshaper) filling(tablet *catalog.Tablet) bool {
	replica, here := r.Host.Tablet(tablet.ID)
	return !here || len(replica.Staged()) > 0
}

// isSuccessor reports whether a tablet was created by a split or merge.
func isSuccessor(s *metastore.MetaSnapshot, id catalog.TabletID) bool {
	for i := range s.Successors {
		for _, follower := range s.Successors[i].Followers {
			if follower == id {
				return true
			}
		}
	}
	return false
}

func (r *reshaper) bytes(id catalog.TabletID) uint64 {
	tablet, ok := r.Host.Tablet(id)
	if !ok {
		return 0
	}
	return tablet.Bytes()
}

// liveBytes excludes deleted rows, which a split would only copy to its targets.
func (r *reshaper) liveBytes(id catalog.TabletID) uint64 {
	tablet, ok := r.Host.Tablet(id)
	if !ok {
		return 0
	}
	return tablet.LiveBytes()
}
