package system

import (
	"fmt"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/internal/proto/consistency"
)

// This file has the checks of skein.health that report what scrubs and comparisons have found.

// groupFindings has the findings of a Raft group's replicas on the reachable workers.
type groupFindings struct {
	meta     bool
	members  int
	replicas []nodeFindings
}

type nodeFindings struct {
	node catalog.NodeID
	consistency.Findings
}

// eachGroup visits the meta group and the tablets of all tables that are not dropped.
func (s healthChecker) eachGroup(visit func(groupFindings)) {
	g := groupFindings{meta: true, members: len(s.Meta.InUse())}
	for _, w := range s.Status {
		g.replicas = append(g.replicas, nodeFindings{w.Node, w.MetaFindings})
	}
	visit(g)
	for _, t := range slices.Concat(withStateTables(s.State), s.Meta.Internal) {
		for i := range t.Tablets {
			g = groupFindings{members: len(t.Tablets[i].Replicas), replicas: g.replicas[:0]}
			for _, member := range t.Tablets[i].Replicas {
				if status := s.replica(member.Node, t.Tablets[i].ID); status != nil {
					g.replicas = append(g.replicas, nodeFindings{member.Node, status.Findings})
				}
			}
			visit(g)
		}
	}
}

// coverage sums up when some replicas were last checked.
type coverage struct {
	all, checked int
	oldest       int64 // in Unix milliseconds
}

func (c *coverage) add(at int64) {
	c.all++
	if at != 0 {
		c.checked++
		if c.oldest == 0 || at < c.oldest {
			c.oldest = at
		}
	}
}

func (c coverage) summary(verb string) string {
	if c.checked == 0 {
		return fmt.Sprintf("No replica was %s yet.", verb)
	}
	age := max(walltime.Since(time.UnixMilli(c.oldest)), 0)
	return fmt.Sprintf("%d of %s %s, the oldest %s ago.", c.checked, counted(c.all, "replica was", "replicas were"), verb, roughly(age))
}

func (s healthChecker) checkCorruption() finding {
	var scrubs coverage
	var damaged, irreparable int
	var meta []catalog.NodeID
	s.eachGroup(func(g groupFindings) {
		here := 0
		for _, r := range g.replicas {
			if !g.meta {
				scrubs.add(r.Scrubbed)
			}
			if r.Damage != "" && g.meta {
				meta = append(meta, r.node)
			} else if r.Damage != "" {
				here++
			}
		}
		if damaged += here; here > 0 && (here == g.members || 2*here > g.members) {
			irreparable++
		}
	})
	damaged += len(meta)
	summary := counted(damaged, "replica is damaged. ", "replicas are damaged. ")
	switch {
	case irreparable > 0:
		return finding{statusCritical, damaged, summary + counted(irreparable, "tablet", "tablets") + " cannot be rebuilt from other replicas.",
			"Restore each such table from a backup, or stop the node and see what skein admin salvage can save. " +
				"CALL skein.check_consistency() names them."}
	case len(meta) > 0:
		return finding{statusCritical, damaged, summary + "The stored metadata is corrupt on " + namedNodes(meta) + ".",
			"Take a backup now, and replace each such worker."}
	case damaged > 0:
		return finding{statusWarning, damaged, summary + "Skein rebuilds from the other replicas.", "skein.replicas has the cause."}
	}
	return finding{statusOK, 0, "No damage is known. " + scrubs.summary("scrubbed") + s.ifOff(metastore.SettingScrubInterval), ""}
}

// countDamaged counts the replicas that are known to be damaged now.
func (s healthChecker) countDamaged() (replicas int) {
	s.eachGroup(func(g groupFindings) {
		for _, r := range g.replicas {
			if r.Damage != "" {
				replicas++
			}
		}
	})
	return replicas
}

func (s healthChecker) checkConsistency() finding {
	replicas, tablets := s.checkDifferences(), s.countPartialCommits()
	if tablets == 0 {
		return replicas
	}
	summary := counted(tablets, "tablet has", "tablets have") + " taken part in transactions that are only partly committed."
	const hint = "CALL skein.check_consistency() names the tables and times. Repair their rows, and then set " +
		metastore.SettingIgnorePartialCommitsUntil + "."
	if replicas.status == statusOK {
		return finding{statusCritical, tablets, summary, hint}
	}
	differing, _ := replicas.value.(int)
	return finding{statusCritical, differing + tablets, replicas.summary + " " + summary, hint}
}

// countPartialCommits counts the tablets with a partial commit that no operator has dealt with.
func (s healthChecker) countPartialCommits() (tablets int) {
	ignored := consistency.IgnoredUntil(s.Meta)
	s.eachGroup(func(g groupFindings) {
		if slices.ContainsFunc(g.replicas, func(r nodeFindings) bool { return r.PartialCommit > ignored }) {
			tablets++
		}
	})
	return tablets
}

// checkDifferences reports the groups whose replicas differ.
func (s healthChecker) checkDifferences() finding {
	var comparisons coverage
	var tablets int
	var meta []catalog.NodeID
	s.eachGroup(func(g groupFindings) {
		var differing []catalog.NodeID
		for _, r := range g.replicas {
			if g.members > 1 {
				comparisons.add(r.Compared)
			}
			if r.Conflict != "" {
				differing = append(differing, r.node)
			}
		}
		if g.meta {
			meta = differing
		} else if len(differing) > 0 {
			tablets++
		}
	})
	const hint = "Nothing was deleted. CALL skein.check_consistency() tells the differences."
	summary := "The replicas of " + counted(tablets, "tablet", "tablets") + " differ without a majority."
	switch {
	case len(meta) > 0 && tablets > 0:
		return finding{statusCritical, tablets + 1, summary + " The metadata differs on " + namedNodes(meta) + ".", hint}
	case len(meta) > 0:
		return finding{statusCritical, 1, "The metadata differs on " + namedNodes(meta) + ".", hint}
	case tablets > 0:
		return finding{statusCritical, tablets, summary, hint}
	case len(s.Meta.InUse()) == 1:
		return finding{statusOK, 0, "A single worker has no replicas to compare.", ""}
	case !s.Meta.Compatibility.Open(compat.ConsistencyChecks):
		return finding{statusOK, 0, "Replicas are compared once the upgrade is finalized.", ""}
	}
	summary = "No difference is known. " + comparisons.summary("compared")
	return finding{statusOK, 0, summary + s.ifOff(metastore.SettingConsistencyCheckInterval), ""}
}

// ifOff returns a sentence if a setting has turned its checks off.
func (s healthChecker) ifOff(setting string) string {
	if s.Meta.SettingDuration(setting) != 0 {
		return ""
	}
	return " The setting " + setting + " is 0."
}

// checkTime returns a time in Unix milliseconds as a column's value, which is NULL for 0.
func checkTime(unixMS int64) any {
	if unixMS == 0 {
		return nil
	}
	return time.UnixMilli(unixMS)
}
