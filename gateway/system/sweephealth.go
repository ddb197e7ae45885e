package system

import (
	"fmt"
	"strings"

	"skein/internal/metastore"
	"skein/internal/metastore/sweepstate"
)

// namedFaults is how many objects the summary of checkObjects names.
const namedFaults = 3

// checkSweep reports whether garbage leaves the bucket. Its value is the bytes that wait for their deletion.
func (s healthChecker) checkSweep() finding {
	state, report := s.Meta.Sweep, s.Meta.Sweep.Report
	f := finding{status: statusWarning, value: report.Garbage.Bytes}
	switch {
	case state.Stopped == sweepstate.Conflict:
		f.status, f.summary = statusCritical, "Stopped: another cluster with the same id has used the bucket."
		f.hint = "Stop or fork the copy. Then CALL skein.resume_sweep() in the cluster that stays, which will delete the other's objects."
	case state.Stopped != "":
		f.summary = fmt.Sprintf("Suspended after a %s.", state.Stopped)
		f.hint = "Check the data. Then CALL skein.resume_sweep(), which will delete the objects of lost rows."
	case !state.InUse():
		f.status, f.summary = statusOK, "No rows were moved to a bucket."
	case s.Meta.SettingDuration(metastore.SettingBucketSweepInterval) == 0:
		f.status, f.summary = statusOK, "Nothing is deleted."+s.ifOff(metastore.SettingBucketSweepInterval)
	case report.Failure != "":
		f.summary, f.hint = "The last round has failed: "+report.Failure+".", "The sweep retries by itself. See the log of the meta group's leader."
	case len(report.Silent) > 0:
		f.summary = "The last round had no answer from " + namedNodes(report.Silent) + ". " + describeRound(report)
		f.hint = "Start or remove each such worker. Until then, the objects that it may need are kept."
	case state.LastRound == 0:
		f.status, f.summary = statusOK, "No round has run yet."
	default:
		f.status, f.summary = statusOK, describeRound(report)
	}
	return f
}

func describeRound(r sweepstate.Report) string {
	amount := func(a sweepstate.Amount) string {
		return fmt.Sprintf("%s (%s)", counted(int(a.Objects), "object", "objects"), binarySize(a.Bytes))
	}
	text := fmt.Sprintf("Stored: %s. Garbage: %s.", amount(r.Stored), amount(r.Garbage))
	if len(r.Pins) > 0 {
		text += fmt.Sprintf(" Kept only by pins: %s. Pins: %s.", amount(r.Pinned), strings.Join(r.Pins, ", "))
	}
	return text
}

// checkObjects reports the objects of cold rows that are missing or damaged.
func (s healthChecker) checkObjects() finding {
	faults := s.Meta.Sweep.Faults
	if len(faults) == 0 {
		summary := "No object is known to be missing or damaged."
		return finding{statusOK, 0, summary + s.ifOff(metastore.SettingBucketSweepInterval) + s.ifOff(metastore.SettingBucketScrubInterval), ""}
	}
	var named []string
	for _, f := range faults[:min(len(faults), namedFaults)] {
		table := fmt.Sprintf("table %d", f.Table)
		if t := s.Meta.TableOf(f.Tablet); t != nil && s.Meta.AccessOf(s.Role).Sees(t) {
			table = t.QualifiedName()
		}
		named = append(named, fmt.Sprintf("%s of tablet %d of %s", f.Object, f.Tablet, table))
	}
	summary := counted(len(faults), "object is", "objects are") + " missing or damaged: " + strings.Join(named, ", ")
	if len(faults) == sweepstate.MaxFaults {
		summary = "At least " + summary
	}
	if len(faults) > namedFaults {
		summary += " and others"
	}
	return finding{statusCritical, len(faults), summary + ".",
		"Put each object back, for example from the bucket's old versions, or restore the table from a backup. CALL skein.check_consistency() checks again."}
}
