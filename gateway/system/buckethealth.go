package system

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/flightproto"
)

// bucketFaults is what the workers report about the bucket of cold rows.
type bucketFaults struct {
	users int // workers with a bucket
	// failing are the workers whose last request has failed, and failure is the error of the first.
	failing []catalog.NodeID
	failure string
	// lacking are the workers that need a bucket and have none. lacksRows says that one of them has cold rows.
	lacking   []catalog.NodeID
	lacksRows bool
	// stuck are the tablets whose cooling fails on some replica. example describes one that the role may see.
	stuck   map[catalog.TabletID]bool
	example string
}

// checkBucket finds the workers that cannot use the bucket, and the tablets whose rows cannot move there or back.
func (s healthChecker) checkBucket() finding {
	faults := bucketFaults{stuck: map[catalog.TabletID]bool{}}
	for _, n := range s.Meta.InUse() {
		if w := s.worker(n.ID); w != nil {
			faults.addWorker(s.State, w)
		}
	}
	return faults.finding()
}

func (b *bucketFaults) addWorker(s *State, w *flightproto.WorkerStatus) {
	if w.Bucket.Configured {
		b.users++
	}
	if w.Bucket.Failure != "" {
		b.failing, b.failure = append(b.failing, w.Node), cmp.Or(b.failure, w.Bucket.Failure)
	}
	for i := range w.Tablets {
		replica := &w.Tablets[i]
		t, live := s.Meta.Table(replica.Table)
		if needs := replica.ColdBytes > 0 || live && t.ColdAfter != nil; needs && !w.Bucket.Configured {
			b.lacksRows = b.lacksRows || replica.ColdBytes > 0
			if !slices.Contains(b.lacking, w.Node) {
				b.lacking = append(b.lacking, w.Node)
			}
		}
		if replica.CoolingFailure == "" || !live {
			continue
		}
		b.stuck[replica.Tablet] = true
		if b.example == "" && s.Meta.AccessOf(s.Role).Sees(t) && !hidesRows(s, t) {
			b.example = fmt.Sprintf(" Tablet %d of %s on node %d: %s", replica.Tablet, t.QualifiedName(), w.Node, sentence(replica.CoolingFailure))
		}
	}
}

func (b *bucketFaults) finding() finding {
	var summaries, hints []string
	if len(b.failing) > 0 {
		summaries = append(summaries, fmt.Sprintf("The bucket fails for %s: %s", namedNodes(b.failing), sentence(b.failure)))
		hints = append(hints, "Check the bucket's server, the network and the workers' credentials. Until then, cold rows can be read only from the cache.")
	}
	if len(b.lacking) > 0 {
		summaries = append(summaries, fmt.Sprintf("No bucket is configured on %s, but a table there has cold_after or cold rows.", namedNodes(b.lacking)))
		hints = append(hints, "Give each such worker the cluster's bucket, and restart it.")
	}
	if len(b.stuck) > 0 {
		summaries = append(summaries, fmt.Sprintf("Cooling fails for %s.%s", counted(len(b.stuck), "tablet", "tablets"), b.example))
		hints = append(hints, "Remove the cause, which the worker's log also has. Cooling then resumes by itself. Until then, new rows fill the disks.")
	}
	f := finding{statusWarning, len(b.failing) + len(b.lacking) + len(b.stuck), strings.Join(summaries, " "), strings.Join(hints, " ")}
	switch {
	case len(b.failing) > 0 || b.lacksRows:
		f.status = statusCritical
	case len(summaries) > 0:
	case b.users == 0:
		f.status, f.summary = statusOK, "No bucket is in use."
	default:
		f.status, f.summary = statusOK, counted(b.users, "worker uses", "workers use")+" the bucket without a failure."
	}
	return f
}

// sentence ends an error's text with one period.
func sentence(text string) string { return strings.TrimRight(text, ". \n") + "." }
