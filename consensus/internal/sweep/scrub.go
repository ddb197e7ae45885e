package sweep

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/internal/metastore/sweepstate"
	"skein/internal/proto/consistency"
	"skein/storage"
)

// verifyTimeout bounds the paced read of one object, so that a worker which hangs does not end the rounds.
const verifyTimeout = time.Hour

// NewFault logs that a named object is missing or damaged, and describes it for sweepstate.Update.
func (s *Sweeper) NewFault(tablet catalog.TabletID, object string, missing bool, cause string) sweepstate.Fault {
	_, table, _, _, _ := storage.ParseObjectName(object)
	s.Log.Error("an object of cold rows is missing or damaged; put it back, or restore the table from a backup",
		"table", uint64(table), "tablet", uint64(tablet), "object", object, "cause", cause)
	return sweepstate.Fault{Table: table, Tablet: tablet, Object: object, Missing: missing}
}

// listed reports whether the round's listing has an object with the size that its tablet has recorded.
func (r *round) listed(name string) bool {
	return r.stored[clusterOf(name)].sizes[name] == r.survey.held[name].size
}

// findMissing compares the named objects with the listing, which costs no read. It also forgets the known faults that
// have ended.
func (r *round) findMissing(ctx context.Context, known []sweepstate.Fault) error {
	var u sweepstate.Update
	again := map[string]listing{} // The first listing is older than the survey, and lacks the newest objects.
	for _, name := range slices.Sorted(maps.Keys(r.survey.held)) {
		if !r.survey.names(name) || r.listed(name) || len(u.Found) == sweepstate.MaxFaults {
			continue
		}
		cluster, h := clusterOf(name), r.survey.held[name]
		if _, ok := again[cluster]; !ok {
			l, err := r.list(ctx, cluster)
			if err != nil {
				return err
			}
			again[cluster] = l
		}
		if size, exists := again[cluster].sizes[name]; !exists {
			u.Found = append(u.Found, r.NewFault(h.tablet, name, true, "the bucket does not list it"))
		} else if size != h.size {
			u.Found = append(u.Found, r.NewFault(h.tablet, name, false, "its size has changed"))
		}
	}
	for _, f := range known {
		_, exists := r.survey.Tablets[f.Tablet]
		named := r.survey.names(f.Object)
		if !exists || named && f.Missing && r.listed(f.Object) || !named && r.survey.verdict(f.Object) != unanswered {
			u.Cleared = append(u.Cleared, f.Object)
		}
	}
	if len(u.Found)+len(u.Cleared) == 0 {
		return nil
	}
	_, err := r.Meta.Update(ctx, u)
	return err
}

// scrub has workers read the damaged objects again, and then the round's share of all. It goes by the hashes of their
// names, which spreads the work, and lets one number be its position. It stops when the next round is due.
func (r *round) scrub(ctx context.Context, state sweepstate.State) (err error) {
	var suspects []string
	for _, f := range state.Faults {
		if r.survey.names(f.Object) && r.listed(f.Object) {
			suspects = append(suspects, f.Object)
		}
	}
	// At most half of the time is for those, so that they do not keep the others from their turn.
	for len(suspects) > 0 && state.Clock-state.LastRound <= r.Interval/2 {
		if suspects, state, err = r.verifySome(ctx, suspects, false); err != nil {
			return err
		}
	}
	if r.ScrubInterval == 0 {
		return nil
	}
	from, share := state.Scrubbed, uint64(math.MaxUint64)
	if r.Interval < r.ScrubInterval {
		share = uint64(float64(r.Interval)/float64(r.ScrubInterval)*(1<<62)) << 2
	}
	offset := func(name string) uint64 { return xxhash.Sum64String(name) - from } // wraps around
	var due []string
	for name := range r.survey.held {
		if offset(name) < share && r.survey.names(name) && r.listed(name) {
			due = append(due, name)
		}
	}
	slices.SortFunc(due, func(a, b string) int { return cmp.Compare(offset(a), offset(b)) })
	for len(due) > 0 {
		if due, state, err = r.verifySome(ctx, due, true); err != nil || len(due) > 0 && r.Due(state) {
			return err
		}
	}
	_, err = r.Meta.Update(ctx, sweepstate.Update{Scrubbed: new(from + share)})
	return err
}

// verifySome has the first objects read, about one by each worker, and records the outcome. It returns the others.
func (r *round) verifySome(ctx context.Context, names []string, advance bool) (rest []string, _ sweepstate.State, _ error) {
	n := min(len(names), len(r.survey.Workers))
	readers, load := make([]catalog.NodeID, n), map[catalog.NodeID]int{}
	for i, name := range names[:n] {
		readers[i] = slices.MinFunc(r.survey.held[name].nodes, func(a, b catalog.NodeID) int {
			return cmp.Or(cmp.Compare(load[a], load[b]), cmp.Compare(a, b))
		})
		load[readers[i]]++
	}
	replies := make([]consistency.Reply, n)
	err := r.each(ctx, n, func(ctx context.Context, i int) (err error) {
		ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
		defer cancel()
		h := r.survey.held[names[i]]
		object := consistency.Object{Tablet: h.tablet, Name: names[i], Size: h.size}
		replies[i], err = r.Workers.Send(ctx, readers[i], consistency.Request{Step: consistency.VerifyObject, Object: object})
		return err
	})
	var u sweepstate.Update
	for i, reply := range replies {
		switch reply.Status {
		case consistency.Consistent:
			u.Cleared = append(u.Cleared, names[i])
		case consistency.Corrupt:
			u.Found = append(u.Found, r.NewFault(r.survey.held[names[i]].tablet, names[i], false, reply.Detail))
		}
	}
	if advance { // Also after an error, so that one unreadable object does not end the scrub of all others.
		u.Scrubbed = new(xxhash.Sum64String(names[n-1]) + 1)
	}
	state, recording := r.Meta.Update(ctx, u)
	return names[n:], state, errors.Join(err, recording)
}
