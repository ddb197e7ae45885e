package system

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/internal/privilege"
)

// ShowsHealth reports whether the workers should be asked for their status before a table is read.
// An older status would lack the newest tablets.
func ShowsHealth(t *catalog.Table) bool { return t.Schema == Schema && t.Name == "health" }

// ShowsReplicas reports whether a system table would mislead while the status lacks some replicas.
func ShowsReplicas(t *catalog.Table) bool {
	return ShowsHealth(t) || ShowsLiveRows(t) || t.Schema == Schema && t.Column("row_count") >= 0 && t.Column("table_name") >= 0
}

// The statuses of a check.
const (
	statusOK       = "ok"
	statusWarning  = "warning"
	statusCritical = "critical"
	statusUnknown  = "unknown"
)

const (
	// maxBackupAge is the age from which a backup is overdue. The alert rules use the same bound.
	maxBackupAge = 36 * time.Hour
	// A volume is nearly full if less than 1/freeShare of it is free.
	freeShare = 10
)

// finding is the outcome of a check.
type finding struct {
	status        string
	value         any // a number, nil for unknown
	summary, hint string
}

// healthChecker runs the checks of skein.health on a State.
type healthChecker struct{ *State }

var healthChecks = []struct {
	name string
	run  func(healthChecker) finding
}{
	{"workers", healthChecker.checkWorkers},
	{"meta_quorum", healthChecker.checkMetaQuorum},
	{"tablet_quorums", healthChecker.checkTabletQuorums},
	{"replicas", healthChecker.checkReplicas},
	{"disk", healthChecker.checkDisk},
	{"backup", healthChecker.checkBackupAndArchives},
	{"upgrade", healthChecker.checkUpgrade},
	{"privileges", healthChecker.checkPrivileges},
	{"corruption", healthChecker.checkCorruption},
	{"consistency", healthChecker.checkConsistency},
	{"admission", healthChecker.checkAdmission},
	{"clients", healthChecker.checkClients},
	{"fault_tolerance", checkFaultTolerance},
	{"clocks", healthChecker.checkClocks},
	{"rollups", healthChecker.checkRollups},
	{"splits", healthChecker.checkSplits},
	{"bucket", healthChecker.checkBucket},
	{"bucket_sweep", healthChecker.checkSweep},
	{"bucket_objects", healthChecker.checkObjects},
	{"refreshes", healthChecker.checkRefreshes},
}

// fillHealth has a row per check of the cluster. It needs neither a quorum nor any worker, without which
// the checks of rollups and refreshes are unknown.
func fillHealth(s *State, r *rows) {
	for _, check := range healthChecks {
		f := finding{statusUnknown, nil, "This gateway has not read the cluster's metadata yet.", "Start a majority of the workers."}
		if len(s.Meta.Nodes) > 0 {
			f = check.run(healthChecker{s})
		}
		r.row().set("name", check.name).set("status", f.status).set("value", f.value).set("summary", f.summary).set("hint", unlessZero(f.hint))
	}
}

func (s healthChecker) unreachableWorkers() (nodes []catalog.NodeID) {
	for _, n := range s.Meta.InUse() {
		if s.worker(n.ID) == nil {
			nodes = append(nodes, n.ID)
		}
	}
	return nodes
}

func (s healthChecker) checkWorkers() finding {
	unreachable, all := s.unreachableWorkers(), len(s.Meta.InUse())
	f := finding{statusOK, len(unreachable), fmt.Sprintf("%d of %s.", all-len(unreachable), counted(all, "worker answers", "workers answer")), ""}
	if len(unreachable) > 0 {
		f.status, f.hint = statusWarning, "Start each such worker, or check the network."
		f.summary += fmt.Sprintf(" No answer from %s.", namedNodes(unreachable))
	}
	if len(unreachable) == all {
		f.status = statusCritical
	}
	s.addLinks(&f)
	return f
}

func (s healthChecker) checkMetaQuorum() finding {
	const until = "Until then, definitions and users cannot change, and lost replicas are not replaced."
	g := s.metaGroup()
	if g.members == 0 {
		return finding{statusUnknown, nil, "The meta group has not recorded its voters yet.", ""}
	}
	voters := fmt.Sprintf("%d of %s.", g.members-g.missing(), counted(g.members, "voter is up", "voters are up"))
	switch c := g.condition(); {
	case c == noQuorum:
		return finding{statusCritical, g.missing(), "No quorum. " + voters, "Start a majority of the voters. " + until}
	case c == noLeader:
		return finding{statusCritical, g.missing(), "No leader. " + voters, "Check the network between the workers. " + until}
	case s.Unconfirmed:
		return finding{statusCritical, g.missing(), "The quorum does not answer this gateway. " + voters, "See the logs of the gateway and of " + namedNodes([]catalog.NodeID{g.leader}) + "."}
	case c == degraded && 2*(g.missing()+1) >= g.members:
		return finding{statusWarning, g.missing(), voters + " One more failure loses the quorum.", ""}
	case c == degraded:
		return finding{statusWarning, g.missing(), voters, ""}
	}
	return finding{statusOK, 0, fmt.Sprintf("%s Node %d leads.", voters, g.leader), ""}
}

// tabletTotals sums the state of all tablets' Raft groups.
type tabletTotals struct {
	tablets, replicas        int
	conditions               map[condition]int
	missing, stopped, behind int // replicas
}

func (s healthChecker) tabletTotals() tabletTotals {
	sum := tabletTotals{conditions: map[condition]int{}}
	for _, t := range withStateTables(s.State) {
		for i := range t.Tablets {
			g := s.tabletGroup(t, &t.Tablets[i])
			sum.tablets++
			sum.conditions[g.availability()]++
			sum.replicas += max(g.members, g.wanted)
			sum.missing += g.missing()
			sum.stopped += len(g.stopped)
			sum.behind += len(g.behind)
		}
	}
	return sum
}

func (s healthChecker) checkTabletQuorums() finding {
	sum := s.tabletTotals()
	lost, leaderless := sum.conditions[noQuorum], sum.conditions[noLeader]
	summary := fmt.Sprintf("%d of %s", sum.tablets-lost-leaderless, counted(sum.tablets, "tablet is available", "tablets are available"))
	faults := listed([]int{lost, leaderless, sum.conditions[degraded]}, "without a quorum", "without a leader", "degraded")
	switch {
	case lost+leaderless > 0:
		return finding{statusCritical, lost + leaderless, summary + faults, "Statements that need an unavailable tablet fail. skein.ranges names the tables."}
	case sum.conditions[degraded] > 0:
		return finding{statusWarning, 0, summary + faults, ""}
	}
	return finding{statusOK, 0, summary + ".", ""}
}

func (s healthChecker) checkReplicas() finding {
	sum := s.tabletTotals()
	// A stopped replica of a dropped or hidden table also keeps its worker from being ready, unless it is damaged.
	unlisted := -sum.stopped
	for _, w := range s.Status {
		for i := range w.Tablets {
			if t := &w.Tablets[i]; t.Failure != "" && (t.Findings.Damage == "" || s.isLive(t.Table)) {
				unlisted++
			}
		}
	}
	sum.replicas, sum.stopped = sum.replicas+unlisted, sum.stopped+unlisted
	faulty := sum.missing + sum.stopped + sum.behind
	summary := fmt.Sprintf("%d of %s", sum.replicas-faulty, counted(sum.replicas, "replica is up", "replicas are up"))
	if faulty == 0 {
		return finding{statusOK, 0, summary + ".", ""}
	}
	f := finding{statusWarning, faulty, summary + listed([]int{sum.missing, sum.stopped, sum.behind}, "missing", "stopped", "far behind"), ""}
	if sum.stopped > 0 {
		f.status, f.hint = statusCritical, "skein.replicas and the worker's /readyz tell the cause of a stop."
	}
	return f
}

func (s healthChecker) isLive(id catalog.TableID) bool {
	_, ok := s.Meta.Table(id)
	return ok
}

// HeldHistoryAtRisk reports whether an archive follows the cluster while a worker's volume nears the point at which
// it discards even the history that the archive needs.
func HeldHistoryAtRisk(meta *metastore.MetaSnapshot, w *flightproto.WorkerStatus) bool {
	// A small volume stops taking rows while a large share of it is free.
	nearlyFull := w.FreeBytes < max(w.VolumeBytes/freeShare, min(512<<20, w.VolumeBytes/4*3))
	return metastore.UnarchivedFrom(meta) != 0 && (w.DiskPressure || nearlyFull)
}

func (s healthChecker) checkDisk() finding {
	f := finding{status: statusOK}
	var low, atRisk, nearlyFull, unknown []catalog.NodeID
	least := int64(-1)
	for _, n := range s.Meta.InUse() {
		w := s.worker(n.ID)
		switch {
		case w == nil || w.VolumeBytes == 0:
			unknown = append(unknown, n.ID)
			continue
		case w.LowDisk:
			low = append(low, n.ID)
		case HeldHistoryAtRisk(s.Meta, w):
			atRisk = append(atRisk, n.ID)
		case w.FreeBytes < w.VolumeBytes/freeShare:
			nearlyFull = append(nearlyFull, n.ID)
		}
		if least < 0 || w.FreeBytes < least {
			least, f.value = w.FreeBytes, w.FreeBytes
			f.summary = fmt.Sprintf("Least free space: %.1f GiB (%d%%) on node %d.", float64(least)/(1<<30), 100*least/w.VolumeBytes, n.ID)
		}
	}
	for _, fault := range []struct { // The most severe is last, so its status wins.
		nodes              []catalog.NodeID
		status, text, hint string
	}{
		{unknown, statusUnknown, "Unknown", ""},
		{nearlyFull, statusWarning, "Nearly full", "Enlarge the volume, add a worker or drop data."},
		{atRisk, statusWarning, "The history held for an archive is at risk",
			"Free space, and keep the follower running. That history is discarded shortly before writes would fail."},
		{low, statusCritical, "Too low to take rows", "Enlarge the volume, add a worker or drop data."},
	} {
		if len(fault.nodes) > 0 {
			f.status, f.hint = fault.status, fault.hint
			f.summary = strings.TrimSpace(fmt.Sprintf("%s on %s. %s", fault.text, namedNodes(fault.nodes), f.summary))
		}
	}
	s.addSlowDisks(&f)
	return f
}

func (s healthChecker) checkBackup() finding {
	if s.Meta.LastBackupUnixMS == 0 {
		return finding{statusWarning, nil, "No backup is recorded.", "Run skein backup."}
	}
	taken := time.UnixMilli(s.Meta.LastBackupUnixMS)
	age := max(walltime.Since(taken), 0)
	f := finding{statusOK, int64(age.Seconds()), fmt.Sprintf("Taken %s ago, at %s UTC.", roughly(age), taken.UTC().Format("2006-01-02 15:04")), ""}
	if age > maxBackupAge {
		f.status, f.hint = statusWarning, "Check the job that runs skein backup."
	}
	return f
}

func (s healthChecker) checkUpgrade() finding {
	cluster := s.Meta.Compatibility
	var versions []int
	newest := 0
	for _, n := range s.Meta.InUse() {
		versions, newest = append(versions, n.Compatibility), max(newest, versionOf(s.State, n.Version, n.Compatibility))
	}
	all, unknown := len(versions), slices.Contains(versions, 0)
	newer := len(slices.DeleteFunc(versions, func(v int) bool { return v <= cluster.Active }))
	switch {
	case unknown:
		return finding{statusUnknown, nil, "A worker has not reported its version.", "See skein.versions."}
	case cluster.Active < cluster.Required:
		return finding{statusWarning, cluster.Active, fmt.Sprintf("Version %d is being finalized.", cluster.Required), "skein.versions names the awaited workers."}
	case newer > 0:
		return finding{statusWarning, cluster.Active, fmt.Sprintf("Not finalized. %d of %d workers run version %d.", newer, all, newest),
			"Upgrade all nodes, then run skein admin upgrade finalize."}
	}
	return finding{statusOK, cluster.Active, fmt.Sprintf("Version %d is active.", cluster.Active), ""}
}

func (s healthChecker) checkPrivileges() finding {
	const open = "PUBLIC has pg_all_access, so every user can read, change and drop everything."
	on := !s.Meta.AccessOf(privilege.Nobody).Is(privilege.AllAccess)
	switch {
	case on && s.Logins:
		return finding{statusOK, 1, "Privileges are on. Grants decide what a user may do.", ""}
	case on:
		return finding{statusOK, 1, "Privileges are on, but this gateway has no logins. Each of its clients is a superuser.", ""}
	case s.Logins:
		return finding{statusWarning, 0, open, "Grant what the users need, then run REVOKE pg_all_access FROM PUBLIC."}
	}
	return finding{statusOK, 0, "This gateway has no logins. Each of its clients is a superuser.", ""}
}

func roughly(d time.Duration) string {
	switch {
	case d < 2*time.Hour:
		return counted(int(d.Minutes()), "minute", "minutes")
	case d < 72*time.Hour:
		return fmt.Sprintf("%d hours", int(d.Hours()))
	}
	return fmt.Sprintf("%d days", int(d.Hours()/24))
}

func counted(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// listed ends a sentence with the counts that are not 0, as in "; 2 missing, 1 stopped.".
func listed(counts []int, labels ...string) string {
	var parts []string
	for i, n := range counts {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, labels[i]))
		}
	}
	return "; " + strings.Join(parts, ", ") + "."
}

func namedNodes(nodes []catalog.NodeID) string {
	if len(nodes) == 1 {
		return "node " + nodeList(nodes)
	}
	return "nodes " + nodeList(nodes)
}
