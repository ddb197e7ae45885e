package system

import (
	"fmt"
	"time"

	"skein/internal/base/walltime"
)

// maxArchiveAge is the age of its last complete moment from which an archive is behind. The alert rules fire at that age too.
const maxArchiveAge = 5 * time.Minute

// checkBackupAndArchives adds the faults of archives to the age of the last backup.
func (s healthChecker) checkBackupAndArchives() finding {
	f := s.checkBackup()
	for _, c := range s.Meta.Chains {
		add := func(status, fault, hint string) {
			f.summary += fmt.Sprintf(" The archive %s %s.", c.ID, fault)
			if f.status != statusCritical {
				f.status, f.hint = status, hint
			}
		}
		if n := int(c.Verification.Damaged); n > 0 {
			add(statusCritical, "has "+counted(n, "missing or damaged file", "missing or damaged files"),
				"skein backup --verify names the files, and the spans that remain. Check the bucket's expiry rule.")
		}
		if c.Verification.Failing {
			add(statusWarning, "cannot be verified", "See the log of skein backup --follow.")
		}
		if age := walltime.Since(time.UnixMicro(c.Archived)); c.Archived != 0 && age > maxArchiveAge {
			add(statusWarning, "is "+roughly(age)+" behind", "See the log of skein backup --follow. If it is off for good, call skein.end_archive.")
		}
	}
	return f
}
