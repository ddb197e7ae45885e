package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/retry"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/proto/consistency"
)

// addPartialCommits lets a worker search for transactions whose participants disagree, and adds them to the outcomes of a check.
func addPartialCommits(ctx context.Context, c *Client, outcomes map[catalog.TabletID]consistency.Reply) error {
	snap := c.Current()
	if len(outcomes) == 0 || !consistency.ComparesOutcomes(snap.Meta) {
		return nil
	}
	request := consistency.Request{Step: consistency.CompareOutcomes, Group: catalog.MetaGroupID}
	if _, wholeCluster := outcomes[catalog.MetaGroupID]; !wholeCluster {
		request.Groups = slices.Sorted(maps.Keys(outcomes))
	}
	search, err := coordinateCheck(ctx, c, request)
	if err != nil || ctx.Err() != nil {
		return retry.Cause(ctx, cmp.Or(err, ctx.Err()))
	}
	addSearch(outcomes, search, recordedPartialCommits(snap))
	return nil
}

// addSearch adds the reply to CompareOutcomes, and what earlier searches have recorded, to the outcomes of a check.
func addSearch(outcomes map[catalog.TabletID]consistency.Reply, search consistency.Reply, recorded map[catalog.TabletID]uint64) {
	found, remarks := map[catalog.TabletID]consistency.PartialCommits{}, map[catalog.TabletID][]string{}
	for _, f := range search.Found().Partial {
		if f.Count > 0 {
			found[f.Tablet] = f
		} else {
			remarks[f.Tablet] = append(remarks[f.Tablet], f.Example)
		}
	}
	for id, outcome := range outcomes {
		if f, ok := found[id]; ok {
			outcome = worsened(outcome, consistency.Inconsistent, fmt.Sprintf("partial commits: %d, from %s to %s; %s",
				f.Count, commitTime(f.First), commitTime(max(f.Last, recorded[id])), f.Example))
		} else if recorded[id] != 0 {
			outcome = worsened(outcome, consistency.Inconsistent, "an earlier check has found partial commits, up to "+commitTime(recorded[id]))
		}
		if search.Status == consistency.Incomplete {
			outcome = worsened(outcome, consistency.Incomplete, "the search for partial commits is incomplete: "+search.Detail)
		}
		for _, remark := range remarks[id] {
			outcome = worsened(outcome, consistency.Consistent, remark)
		}
		outcomes[id] = outcome
	}
}

// recordedPartialCommits returns the last partial commit of each tablet, as its replicas have reported it.
func recordedPartialCommits(s *Snapshot) map[catalog.TabletID]uint64 {
	recorded, ignored := map[catalog.TabletID]uint64{}, consistency.IgnoredUntil(s.Meta)
	for _, w := range s.Summaries() {
		for _, r := range s.byNode[w.Node].replicas {
			if last := r.Findings.PartialCommit; last > ignored {
				recorded[r.Tablet] = max(recorded[r.Tablet], last)
			}
		}
	}
	return recorded
}

// worsened adds a finding to an outcome, whose status becomes the graver of the two.
func worsened(outcome consistency.Reply, status consistency.Status, detail string) consistency.Reply {
	if slices.Index(consistency.Statuses[:], status) > slices.Index(consistency.Statuses[:], outcome.Status) {
		outcome.Status = status
	}
	if outcome.Detail != "" {
		outcome.Detail += "; "
	}
	outcome.Detail += detail
	return outcome
}

// commitTime has the form of the setting that ignores partial commits.
func commitTime(timestamp uint64) string { return metastore.FormatSettingTime(hlc.TimeOf(timestamp)) }
