package metastore

import (
	"skein/catalog"
)

// Commands that split and merge tablets. Each has a JSON request below and
// answers a TableReply with the job. The other steps are those of jobs.
const (
	CmdReshape        = "reshape"         // ReshapeTablets
	CmdPublishReshape = "publish_reshape" // PublishReshape
)

// ReshapeTablets requests the split of a tablet, or the merge of two adjacent tablets. It fails with SQLSTATE 0A000 if
// the table does not support that, 22023 if the key is outside the tablet or the tablets are not adjacent, and 55006 if
// a tablet has a job or a repair.
type ReshapeTablets struct {
	RequestID string             `json:"request_id"`
	Kind      JobKind            `json:"kind"`    // JobSplit or JobMerge
	Tablets   []catalog.TabletID `json:"tablets"` // one to split, two to merge in either order
	// At is where to split.
	At *catalog.Splitter `json:"at,omitempty"`
	// Automatic says that no user has asked for it.
	Automatic bool  `json:"automatic,omitempty"`
	AtUnixMS  int64 `json:"at_unix_ms"`
	// UnseenJobs, if not 0, is the first job id that the sender has not counted against its limit. The request fails with
	// 55006 if such a split or merge is running. It needs the gate compat.PacedJobs.
	UnseenJobs uint64 `json:"unseen_jobs,omitempty"`
}

func (ReshapeTablets) Command() string { return CmdReshape }

// SplitTablet asks for the split of a tablet.
type SplitTablet struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	// At is where to split it, nil for the middle.
	At        *catalog.Splitter `json:"at,omitempty"`
	Automatic bool              `json:"automatic,omitempty"`
	AtUnixMS  int64             `json:"at_unix_ms"`
	// UnseenJobs is that of ReshapeTablets.
	UnseenJobs uint64 `json:"unseen_jobs,omitempty"`
}

func (SplitTablet) Command() string { return CallSplitTablet }

// PublishReshape atomically replaces a job's sources by its targets. It is the commit point of a split or merge.
type PublishReshape struct {
	RequestID string `json:"request_id"`
	ID        uint64 `json:"id"`
	Epoch     uint64 `json:"epoch"`
	Note      string `json:"note,omitempty"`
	AtUnixMS  int64  `json:"at_unix_ms"`
}

func (PublishReshape) Command() string { return CmdPublishReshape }

// TableOf returns the table of EachTable that a tablet currently belongs to, or nil.
func (s *MetaSnapshot) TableOf(id catalog.TabletID) *catalog.Table {
	tablet := idTerm(byTablet, id)
	has := func(t *catalog.Table) bool {
		_, ok := t.Tablet(id)
		return ok
	}
	if t, ok := relationList.first(s.Tables, s.by.tables, tablet, has); ok {
		return t
	}
	if h, ok := hiddenList.first(s.Hidden, s.by.hidden, tablet, func(h HiddenTable) bool { return has(h.Table) }); ok {
		return h.Table
	}
	if r, ok := retiredList.first(s.Retired, s.by.retired, tablet, func(r RetiredTable) bool { return has(r.Table) }); ok {
		return r.Table
	}
	t, _ := relationList.first(s.Internal, nil, tablet, has)
	return t
}

// EachUnlistedTablet calls f with the tablets that nodes must run although no table of EachTable lists them: the targets of
// running splits and merges, replaced sources that may still have readers, and dropped tablets that await their hand-over.
func EachUnlistedTablet(s *MetaSnapshot, f func(*catalog.Table, *catalog.Tablet)) {
	each := func(table *catalog.Table, tablets []catalog.Tablet) {
		for i := range tablets {
			f(table, &tablets[i])
		}
	}
	for i := range s.Jobs {
		job := &s.Jobs[i]
		if job.State != JobRunning {
			continue
		}
		r, reshapes := job.Reshape()
		switch table, stored := s.Stored(job.Table); {
		case !reshapes || !stored:
		case job.Phase == PhasePublished:
			each(table, r.Sources)
		default:
			each(table, r.Targets)
		}
	}
	for _, d := range s.Dropped {
		each(d.Table, d.Table.Tablets)
	}
}

// HasSplitOrMerge reports whether a split or merge of a table's tablets is running.
func HasSplitOrMerge(s *MetaSnapshot, table catalog.TableID) bool {
	for i := range s.Jobs {
		if _, ok := s.Jobs[i].Reshape(); ok && s.Jobs[i].Table == table && s.Jobs[i].State == JobRunning {
			return true
		}
	}
	return false
}
