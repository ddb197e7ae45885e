package system

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"skein/internal/base/clocksync"
	"skein/internal/base/walltime"
)

// maxNamedClocks bounds the wrong clocks that a summary names.
const maxNamedClocks = 8

// checkClocks reports the wall clocks that disagree with the cluster's time. Its value is the greatest offset, in milliseconds.
func (s healthChecker) checkClocks() finding {
	clocks := s.Clocks
	if !clocks.Known {
		return finding{statusUnknown, nil, "No worker has told this gateway the cluster's time yet.", "Start a majority of the workers."}
	}
	var wrong []string
	var greatest time.Duration
	note := func(name string, offset time.Duration, isWrong bool) {
		greatest = max(greatest, offset.Abs())
		if isWrong {
			wrong = append(wrong, name+" is "+offsetText(offset))
		}
	}
	agreeing := 0
	for _, node := range slices.Sorted(maps.Keys(clocks.Workers)) {
		isWrong := clocksync.IsWrong(clocks.Workers[node], false)
		note(fmt.Sprint("node ", node), clocks.Workers[node], isWrong)
		if !isWrong {
			agreeing++
		}
	}
	lacksMajority := len(wrong) > 0 && 2*agreeing <= len(s.Meta.InUse())
	note("this gateway", clocks.Own.Offset, clocks.Own.Wrong)
	for _, g := range clocks.Gateways {
		note("the gateway at "+g.Address, g.Offset, true)
	}
	f := finding{status: statusOK, value: greatest.Milliseconds()}
	if len(wrong) > maxNamedClocks {
		wrong = append(wrong[:maxNamedClocks], fmt.Sprintf("and %d more", len(wrong)-maxNamedClocks))
	}
	if len(wrong) > 0 {
		f.warn("Wrong clock: "+strings.Join(wrong, ", ")+".", "Correct the clock, for example with NTP. Its node needs no restart.")
	}
	if lacksMajority {
		f.status = statusCritical
		f.warn("No majority of the workers agrees on the time, so the cluster keeps its own.", "")
	}
	if clocks.Lead > walltime.MaxLead {
		f.warn(fmt.Sprintf("Timestamps are %s of the time of day.", offsetText(clocks.Lead)),
			"A clock was ahead, and was set back. The lead shrinks by half a second each second. Until it is gone, give AS OF SYSTEM TIME an interval.")
	}
	if f.status == statusOK {
		f.summary = "The clocks agree."
	}
	return f
}

// offsetText returns an offset as in "30.0 s ahead".
func offsetText(offset time.Duration) string {
	size := fmt.Sprintf("%.1f s", offset.Abs().Seconds())
	if offset.Abs() >= 10*time.Minute {
		size = roughly(offset.Abs().Round(time.Minute))
	}
	if offset < 0 {
		return size + " behind"
	}
	return size + " ahead"
}
