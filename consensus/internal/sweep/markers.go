package sweep

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"skein/internal/metastore/sweepstate"
	"skein/sqlstate"
)

// keptMarkers is how many markers stay below the confirmed one. A listing is no snapshot, and must not miss all of them.
const keptMarkers = 16

func (s *Sweeper) markerFolder() string { return s.Cluster + "/markers/" }
func (s *Sweeper) conflictName() string { return s.markerFolder() + "conflict" }

func (s *Sweeper) markerName(m sweepstate.Marker) string {
	return fmt.Sprintf("%s%020d-%s", s.markerFolder(), m.Epoch, m.Token)
}

// markers is a listing of the markers' folder.
type markers struct {
	list     []sweepstate.Marker // by epoch
	conflict bool                // A cluster has seen a foreign marker.
}

func (s *Sweeper) listMarkers(ctx context.Context) (seen markers, _ error) {
	err := s.Bucket.Walk(ctx, s.markerFolder(), func(name string, _ int64) error {
		seen.conflict = seen.conflict || name == s.conflictName()
		number, token, _ := strings.Cut(strings.TrimPrefix(name, s.markerFolder()), "-")
		if epoch, err := strconv.ParseUint(number, 10, 63); err == nil && len(number) == 20 {
			seen.list = append(seen.list, sweepstate.Marker{Epoch: epoch, Token: token})
		}
		return nil
	})
	slices.SortFunc(seen.list, func(a, b sweepstate.Marker) int {
		return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.Token, b.Token))
	})
	return seen, err
}

// sighting is the outcome of a search for other clusters.
type sighting struct {
	markers
	foreign bool
	state   sweepstate.State // read after the markers
}

// lacksMarkersOf reports whether the bucket is empty although a state from before its listing has a confirmed marker. Rows
// that cool into an empty mount point would be lost with it.
func (v sighting) lacksMarkersOf(before sweepstate.State) bool {
	return len(v.list) == 0 && before.Confirmed.Epoch > 0
}

// watch searches the bucket for another cluster with this id. Neither of two can know that it is the original, so it stops
// the sweeps of both.
func (s *Sweeper) watch(ctx context.Context) (v sighting, err error) {
	var before *sweepstate.Marker
	for {
		v.markers, err = s.listMarkers(ctx)
		if err != nil {
			return v, err
		}
		v.state, err = s.Meta.State(ctx)
		if err != nil {
			return v, err
		}
		v.foreign = slices.ContainsFunc(v.list, v.state.Foreign)
		if v.foreign && !v.conflict {
			if err := s.Bucket.Write(ctx, s.conflictName(), nil); err != nil {
				return v, err
			}
		}
		if !v.foreign && !v.conflict || v.state.Stopped == sweepstate.Conflict {
			return v, nil
		}
		if v.foreign || before != nil && *before == v.state.Resumed {
			break
		}
		before = new(v.state.Resumed) // The listing may be older than the end of a conflict.
	}
	s.Log.Error("another cluster with the same id has used the bucket, so neither deletes objects; "+
		"stop or fork the copy, and then call skein.resume_sweep() in the cluster that stays", "cluster_id", s.Cluster)
	stop := sweepstate.Update{Stop: sweepstate.Conflict, Since: v.state.Resumed}
	if !v.state.InUse() { // The cluster is about to upload, so its leader must go on watching.
		stop.Raise = s.Token()
	}
	v.state, err = s.Meta.Update(ctx, stop)
	return v, err
}

// Check writes a new marker, and then searches for those of others. Of two clusters with one id that have both finished a
// Check since they parted, one has therefore recorded the conflict in the bucket. Check also writes a fork's first pins.
// A conflict is no error: the returned state is stopped then.
func (s *Sweeper) Check(ctx context.Context) (sweepstate.State, error) {
	before, err := s.Meta.State(ctx)
	if err != nil {
		return before, err
	}
	v, err := s.watch(ctx) // Markers do not pile up in the meta group during an outage or a conflict.
	if err == nil && v.lacksMarkersOf(before) {
		err = sqlstate.New(sqlstate.IOError, "the bucket has nothing of %s, so it is not the one that this cluster has used", s.markerFolder()).
			WithHint("Check the setting bucket, and that its volume is mounted. To go on with an empty bucket, call skein.resume_sweep().")
	}
	if err == nil && !v.foreign {
		v, err = s.advance(ctx)
	}
	if err != nil {
		return v.state, err
	}
	return v.state, s.pinAncestors(ctx, v.state)
}

// advance writes a marker, and confirms it unless there is a foreign one.
func (s *Sweeper) advance(ctx context.Context) (sighting, error) {
	own, err := s.writeMarker(ctx, 0)
	if err != nil {
		return sighting{}, err
	}
	v, err := s.watch(ctx)
	if err != nil || v.foreign {
		return v, err
	}
	if !slices.Contains(v.list, own) && v.state.Confirmed.Epoch < own.Epoch {
		return v, sqlstate.New(sqlstate.IOError, "a listing of the bucket lacks %s, which was just written", s.markerName(own)).
			WithHint("Cold rows need a store whose listings are strongly consistent.")
	}
	v.state, err = s.Meta.Update(ctx, sweepstate.Update{Confirm: own})
	if err != nil {
		return v, err
	}
	old := slices.DeleteFunc(slices.Clone(v.list), func(m sweepstate.Marker) bool { return m.Epoch >= v.state.Confirmed.Epoch })
	old = old[:max(len(old)-keptMarkers, 0)]
	return v, s.each(ctx, len(old), func(ctx context.Context, i int) error { return s.Bucket.Remove(ctx, s.markerName(old[i])) })
}

// writeMarker records a marker in the meta group, and then in the bucket. Its token is new, so no copy of the cluster has it.
func (s *Sweeper) writeMarker(ctx context.Context, above uint64) (sweepstate.Marker, error) {
	for {
		token := s.Token()
		state, err := s.Meta.Update(ctx, sweepstate.Update{Raise: token, Above: above})
		if err != nil {
			return sweepstate.Marker{}, err
		}
		if own, ok := state.PendingWith(token); ok { // Otherwise another worker has confirmed a later one already.
			return own, s.Bucket.Write(ctx, s.markerName(own), nil)
		}
	}
}

// Resume declares this cluster the only one with its id, and lets its sweep go on with a whole delay. It reports false if
// the sweep was not stopped. Another cluster that still runs finds the new marker, and stops both again.
func (s *Sweeper) Resume(ctx context.Context) (bool, error) {
	before, err := s.Meta.State(ctx)
	if err != nil {
		return false, err
	}
	v, err := s.watch(ctx)
	if err != nil || v.state.Stopped == "" && !v.lacksMarkersOf(before) {
		return false, err
	}
	if v.state.Stopped == sweepstate.Conflict && before.Stopped != sweepstate.Conflict { // The operator has not decided about that.
		return false, sqlstate.New(sqlstate.ObjectNotInState, "another cluster with the id %s has used the bucket", s.Cluster).
			WithHint("If this cluster is the one that stays, stop or fork the other, and call skein.resume_sweep() again. The other's objects are then deleted.")
	}
	var greatest uint64
	for _, m := range v.list {
		greatest = m.Epoch
	}
	own, err := s.writeMarker(ctx, greatest)
	if err != nil {
		return false, err
	}
	if _, err := s.Meta.Update(ctx, sweepstate.Update{Confirm: own}); err != nil {
		return false, err
	}
	if err := s.unpinNamesakes(ctx, v.state); err != nil {
		return false, err
	}
	if err := s.Bucket.Remove(ctx, s.conflictName()); err != nil {
		return false, err
	}
	if _, err := s.Meta.Update(ctx, sweepstate.Update{Resume: own}); err != nil {
		return false, err
	}
	s.Log.Warn("an operator has resumed the sweep of the bucket", "stopped_by", v.state.Stopped)
	return true, nil
}
