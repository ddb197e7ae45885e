package system

import (
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/proto/vitals"
)

// maxNamedLinks bounds the broken links that a summary names.
const maxNamedLinks = 8

// warn adds a fault to a finding.
func (f *finding) warn(summary, hint string) {
	if f.status != statusCritical {
		f.status = statusWarning
	}
	f.summary, f.hint = strings.TrimSpace(f.summary+" "+summary), strings.TrimSpace(f.hint+" "+hint)
}

// addLinks adds the broken links and the withdrawn workers to the finding of the check "workers".
func (s healthChecker) addLinks(f *finding) {
	var links []string
	var withdrawn []catalog.NodeID
	for _, r := range s.Vitals {
		for _, link := range r.Broken {
			links = append(links, link.String())
		}
		if r.Withdrawn {
			withdrawn = append(withdrawn, r.Node)
		}
	}
	for _, node := range s.unreachableWorkers() {
		if slices.ContainsFunc(s.Vitals, func(r vitals.Report) bool { return slices.Contains(r.Connected, node) }) {
			links = append(links, fmt.Sprintf("from this gateway to node %d", node))
		}
	}
	slices.Sort(links)
	if links = slices.Compact(links); len(links) > maxNamedLinks {
		links = append(links[:maxNamedLinks], fmt.Sprintf("and %d more", len(links)-maxNamedLinks))
	}
	if len(links) > 0 {
		f.warn("Broken link: "+strings.Join(links, ", ")+".", "Check the routes and firewalls between those machines.")
	}
	if len(withdrawn) > 0 {
		f.warn("Withdrawn: "+namedNodes(withdrawn)+".", "A withdrawn worker returns by itself when its disk, its links and its clock work.")
	}
}

// addSlowDisks adds the stalled and very slow disks to the finding of the check "disk".
func (s healthChecker) addSlowDisks(f *finding) {
	hint := "Check the device, and its other load."
	for _, r := range s.Vitals {
		if r.SlowDisk {
			f.warn(fmt.Sprintf("Stalled or very slow on node %d: a write has waited %.1f s.", r.Node, r.DiskDelay.Seconds()), hint)
			hint = ""
		}
	}
}

// likelierLeader chooses between two workers that claim to lead a group. The first may be 0. A worker with a stalled disk
// never learns that it was deposed.
func likelierLeader(s *State, first, second catalog.NodeID) catalog.NodeID {
	if first == 0 || slices.ContainsFunc(s.Vitals, func(r vitals.Report) bool { return r.Node == first && r.Withdrawn }) {
		return second
	}
	return first
}
