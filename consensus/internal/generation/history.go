package generation

import "skein/catalog"

// maxRuns bounds a History. If two histories are too far apart to overlap, the later is assumed to continue the
// earlier.
const maxRuns = 16

// Run is the part of a node's counter that one process has advanced.
type Run struct {
	Number uint64 `json:"number"` // counts the node's runs from 1
	// Began is the run's start in Unix microseconds. It distinguishes the runs of two copies.
	Began int64  `json:"began"`
	Count uint64 `json:"count"`
}

// History lists a node's latest runs, with consecutive numbers. It is never changed in place.
type History []Run

// Vector holds the latest histories that a node has seen of all nodes, including itself.
type Vector map[catalog.NodeID]History

// order is the relation of one history to another.
type order int

const (
	equal    order = iota
	behind         // The other history continues this one.
	ahead          // This history continues the other one.
	diverged       // Neither continues the other, so the directory was copied or restored.
)

func (h History) last() Run {
	if len(h) == 0 {
		return Run{}
	}
	return h[len(h)-1]
}

func (h History) compare(other History) order {
	own, theirs := h.last(), other.last()
	switch {
	case own == theirs:
		return equal
	case own.Number > theirs.Number || own.Number == theirs.Number && own.Count > theirs.Count:
		if other.compare(h) == behind {
			return ahead
		}
		return diverged
	}
	for _, run := range other {
		if run.Number == own.Number && (run.Began != own.Began || run.Count < own.Count) {
			return diverged
		}
	}
	return behind
}

// continued returns the history with the next count of its last run.
func (h History) continued() History {
	next := append(History(nil), h...)
	next[len(next)-1].Count++
	return next
}

// restarted returns the history with a new run.
func (h History) restarted(began int64) History {
	last := h.last()
	next := append(History(nil), h[max(len(h)-maxRuns+1, 0):]...)
	return append(next, Run{Number: last.Number + 1, Began: max(began, last.Began+1), Count: 1})
}
