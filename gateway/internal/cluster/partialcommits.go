package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/retry"
	"skein/internal/base/hlc"
	"skein/internal/consistency"
	"skein/internal/metastore"
)

// addPartialCommits lets a worker search for transactions whose participants disagree, and adds them to the outcomes of a check.
func addPartialCommits(ctx context.Context, c *Client, outcomes map[catalog.TabletID]consistency.Reply) error {
	snap := c.Current()
	if !consistency.ComparesOutcomes(snap.Meta) {
		return nil
	}
	search, err := coordinateCheck(ctx, c, consistency.Request{Step: consistency.CompareOutcomes, Group: catalog.MetaGroupID})
	if err != nil || ctx.Err() != nil {
		return retry.Cause(ctx, cmp.Or(err, ctx.Err()))
	}
	found := map[catalog.TabletID]consistency.PartialCommits{}
	for _, f := range search.Partial {
		found[f.Tablet] = f
	}
	recorded := recordedPartialCommits(snap)
	for id, outcome := range outcomes {
		switch f, ok := found[id]; {
		case ok:
			outcomes[id] = worsened(outcome, consistency.Inconsistent, fmt.Sprintf("partial commits: %d, from %s to %s; %s",
				f.Count, commitTime(f.First), commitTime(max(f.Last, recorded[id])), f.Example))
		case recorded[id] != 0:
			outcomes[id] = worsened(outcome, consistency.Inconsistent, "an earlier check has found partial commits, up to "+commitTime(recorded[id]))
		case search.Status == consistency.Incomplete:
			outcomes[id] = worsened(outcome, consistency.Incomplete, "the outcomes of transactions were not compared: "+search.Detail)
		}
	}
	return nil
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
