package recovery

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
)

func nodeList(nodes []catalog.NodeID) string {
	if len(nodes) == 0 {
		return "no further node"
	}
	if len(nodes) == 1 {
		return fmt.Sprint("node ", nodes[0])
	}
	return "nodes " + strings.ReplaceAll(strings.Trim(fmt.Sprint(nodes), "[]"), " ", ", ")
}

// report describes the plan for the operator.
func (p *plan) report() string {
	var text strings.Builder
	out := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(out, format+"\n", args...) } // into memory
	line("Cluster %q loses %s for good.", p.survivors[0].id.Cluster, nodeList(slices.DeleteFunc(slices.Clone(p.lost), func(id catalog.NodeID) bool {
		n, _ := p.metadata.Node(id)
		return n.Lost
	})))
	if len(p.unknown) > 0 {
		line("WARNING: no survivor has heard of %s. Name such an id only if it joined just before the failure. No worker can take it afterwards.", nodeList(p.unknown))
	}
	if len(p.meta.missing) > 0 {
		line("This plan counts on %s. If such a worker is gone too, add it to --lost.", nodeList(p.meta.missing))
	}
	for _, s := range p.survivors {
		line("Node %d survives in %s.", s.id.Node, s.dir)
	}
	var broken, empty []*group
	for _, g := range p.groups() {
		switch {
		case !g.lostQuorum():
		case g.empty():
			empty = append(empty, g)
		default:
			broken = append(broken, g)
		}
	}
	if len(broken) > 0 {
		line("\nGroups that have lost their majority:")
		line("  GROUP\tVOTERS LEFT\tNODE\tAPPLIED\tCOMMITTED\tLAST\tLAST COMMIT\tROWS\tACTION")
	}
	for _, g := range broken {
		for i, l := range g.logs {
			action := "not selected"
			if g.selected && i == 0 {
				action = "continue from this log"
			} else if g.selected {
				action = "follow node " + fmt.Sprint(g.logs[0].node)
			}
			line("  %s\t%d of %d\t%d\t%s", g, g.alive, g.voters, l.node, p.describe(g, l, action))
		}
		for _, node := range g.missing {
			line("  %s\t%d of %d\t%d\t?\t?\t?\t?\t?\tdirectory not given", g, g.alive, g.voters, node)
		}
	}
	if len(empty) > 0 {
		line("\nTablets without a surviving replica. All their rows are lost:")
	}
	for _, g := range empty {
		action := "not selected"
		if g.selected {
			action = "replace by an empty tablet, which needs --replace-lost-tablets"
		}
		line("  %s\t%s", g, action)
	}
	healthy := len(slices.DeleteFunc(slices.Clone(p.tablets), (*group).lostQuorum))
	line("\nTablets that still have a majority: %d of %d.", healthy, len(p.tablets))
	if !p.meta.lostQuorum() {
		line("The meta group still has a majority.")
	}
	line("\nWhat may be lost:")
	for _, loss := range p.losses() {
		line("  - %s", loss)
	}
	_ = out.Flush() // into memory
	return text.String()
}

// describe returns the columns from APPLIED on. The meta group has no commit times, so it shows its last heartbeat.
func (p *plan) describe(g *group, l *replicaLog, action string) string {
	s := p.survivors.find(l.node)
	applied, when, rows := s.store.Applied, "none", "-"
	if g.table == nil {
		var latest int64
		for _, beat := range s.heartbeats {
			latest = max(latest, beat.UnixMS)
		}
		if latest > 0 {
			when = time.UnixMilli(latest).UTC().Format(time.RFC3339)
		}
	} else {
		t := s.store.Tablets[g.tablet.ID]
		if latest := s.latest[g.tablet.ID]; t.Err == nil && latest.Applied > t.Applied {
			t = latest
		}
		applied, rows = t.Applied, fmt.Sprint(t.Rows)
		if t.LastCommit > 0 {
			when = hlc.TimeOf(t.LastCommit).UTC().Format(time.RFC3339)
		}
		if t.Prepared > 0 {
			action += fmt.Sprintf("; undecided transactions: %d", t.Prepared)
		}
		if t.Err != nil {
			when, rows, action = "?", "?", fmt.Sprintf("%s; DAMAGED: %v", action, t.Err)
		}
	}
	return fmt.Sprintf("%d\t%d\t%d\t%s\t%s\t%s", applied, l.commit, l.last, when, rows, action)
}

// losses lists what the recovery of the selected groups may cost.
func (p *plan) losses() (list []string) {
	if p.meta.selected {
		list = append(list,
			"Acknowledged definitions that only the lost workers had: tables, columns, indexes, splits, users, passwords and settings. A table whose creation is lost goes with its rows.",
			"Sequences may hand out values again that rows already have. Keep clients out until you have checked them.")
	}
	var tables, constrained []string
	for _, g := range p.tablets {
		if !g.selected {
			continue
		}
		t := g.table
		tables = append(tables, g.tableName())
		unique := slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return x.Unique })
		if unique || len(t.ForeignKeys) > 0 || len(p.metadata.ReferencesTo(t.ID)) > 0 {
			constrained = append(constrained, g.tableName())
		}
	}
	if len(tables) > 0 {
		list = append(list,
			"Acknowledged writes that only the lost workers had. Deleted rows may return. The whole surviving log is kept, so an unacknowledged write may appear.",
			"A transaction that wrote to several tablets may be partly present. This concerns "+strings.Join(slices.Compact(tables), ", ")+".",
			"Uniqueness and foreign keys may no longer hold across tablets.")
	}
	if len(constrained) > 0 {
		list[len(list)-1] += " Check " + strings.Join(slices.Compact(constrained), ", ") + "."
	}
	for _, job := range metastore.Interrupted(p.metadata, p.lost) {
		if job.Phase == metastore.PhasePublished {
			list = append(list, fmt.Sprintf("The %s of tablets %v has just taken effect. If the new tablets lag here, older rows are lost too.", job.Kind, job.Tablets))
		} else {
			list = append(list, fmt.Sprintf("The running %s of tablets %v is aborted.", job.Kind, job.Tablets))
		}
	}
	return list
}
