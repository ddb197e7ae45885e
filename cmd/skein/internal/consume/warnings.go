package consume

import (
	"fmt"
	"sync"

	"skein/cmd/skein/internal/records"
	"skein/sqlstate"
)

const maxWarnings = 1000

// warnings logs one warning for each subject. It is safe for concurrent use.
type warnings struct {
	log  func(string)
	mu   sync.Mutex
	seen map[string]bool
}

func (w *warnings) once(subject, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.seen[subject] || len(w.seen) == maxWarnings {
		return
	}
	if w.seen == nil {
		w.seen = map[string]bool{}
	}
	w.seen[subject] = true
	w.log("warning: " + text)
	if len(w.seen) == maxWarnings {
		w.log("warning: further warnings are left out; the metrics still count rejects and unknown fields")
	}
}

func (a *applier) notify(notices []string) {
	for _, notice := range notices {
		a.consumer.warnings.once(notice, notice)
	}
}

// report logs and counts what a committed batch has not stored as it came.
func (a *applier) report(rows *records.Batch) {
	c := a.consumer
	for _, column := range rows.Unknown {
		c.metrics.unknown.Add(float64(column.Records))
		if column.Name == "__deleted" && c.Records.Upsert {
			c.warnings.once("__deleted", "the records have the field __deleted, but deletions remove their rows only with --delete-when __deleted")
		}
		c.warnings.once(fieldSubject(column), fmt.Sprintf("the field %.100q (%s) has no column, and is not stored; add one, or use --add-columns for up to %d columns", column.Name, column.Type, maxColumns))
	}
	for _, member := range rows.Members {
		c.metrics.unknown.Add(float64(member.Values))
		c.warnings.once("member "+member.Path, fmt.Sprintf("the field %q is not a member of its column's struct, and is not stored; change the column's type", member.Path))
	}
}

// reportRejects logs the first reject of each SQLSTATE. It omits the reason, which can quote the record.
func (a *applier) reportRejects(all []records.Record, rejects []records.Reject) {
	var last sqlstate.Code
	for _, reject := range rejects {
		if r := all[reject.Record]; reject.Err.Code != last {
			last = reject.Err.Code
			a.consumer.warnings.once(string(last), fmt.Sprintf("rejected offset %d of partition %d with SQLSTATE %s; see %s, also for later ones", r.Offset, r.Partition, last, a.session.RejectsName()))
		}
	}
}
