package flightproto

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/flightproto/internal/wire"
)

// ActionStatusChanges is ActionStatus for what has changed.
// Its body is a StatusRequest as JSON. Its results are the pieces of a StatusChanges as JSON.
const ActionStatusChanges = "skein.status_changes"

const (
	statusPieceBytes = 1 << 20
	// maxStatusBytes bounds the pieces of one answer.
	maxStatusBytes = 512 << 20
)

// StatusVersion names a state of a worker's replicas. The zero value names none.
type StatusVersion struct {
	Epoch    uint64 `json:"epoch"` // another one for each start of the worker
	Sequence uint64 `json:"sequence"`
}

// StatusRequest asks for the changes after a version.
type StatusRequest struct {
	Authorization []byte        `json:"authorization,omitempty"` // for SubjectStatus
	Since         StatusVersion `json:"since"`
	// Removals says that the caller reads StatusChanges.Removed. A worker of release 0.4 ignores it.
	Removals bool `json:"removals,omitempty"`
}

// StatusChanges brings a WorkerStatus to a newer version.
type StatusChanges struct {
	// Worker is complete but for its Tablets, which are only those that are new or have changed.
	Worker  WorkerStatus  `json:"worker"`
	Version StatusVersion `json:"version"`
	// Whole says that the worker does not know the requested version, so this response replaces all earlier state.
	Whole bool `json:"whole,omitempty"`
	// Present lists all tablets, ascending, if one has left. Otherwise it is nil.
	Present []catalog.TabletID `json:"present,omitzero"`
	// Removed replaces Present if the request allows it, and the worker remembers all tablets that have left. It is
	// ascending. A tablet that has come back is in Worker.Tablets too.
	Removed []catalog.TabletID `json:"removed,omitempty"`
	// Progress has tablet, applied index and leader of the replicas that have no other change.
	Progress [][3]uint64 `json:"progress,omitempty"`
	// Sketches has the tables whose sketches have changed. For each column id it has the encoded
	// union of the hll.Sketch of all replicas on the worker. A table with one tablet needs none.
	Sketches map[catalog.TableID]map[int][]byte `json:"sketches,omitempty"`
}

// Pieces encodes the changes as the results of ActionStatusChanges.
func (c *StatusChanges) Pieces() ([][]byte, error) {
	text, err := json.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("encoding the worker's status: %w", err)
	}
	return slices.Collect(slices.Chunk(text, statusPieceBytes)), nil
}

// Apply returns the status after the changes. It does not modify the tablets of the requested
// version, and shares them if none has changed.
func (c *StatusChanges) Apply(tablets []TabletStatus) (*WorkerStatus, error) {
	status := c.Worker
	if c.Whole {
		return &status, nil
	}
	status.Tablets = tablets
	if len(c.Worker.Tablets)+len(c.Progress)+len(c.Removed) == 0 && c.Present == nil {
		return &status, nil
	}
	status.Tablets = make([]TabletStatus, 0, len(tablets)+len(c.Worker.Tablets))
	changed := c.Worker.Tablets
	for i := range tablets {
		id := tablets[i].Tablet
		for len(changed) > 0 && changed[0].Tablet < id {
			status.Tablets, changed = append(status.Tablets, changed[0]), changed[1:]
		}
		_, present := slices.BinarySearch(c.Present, id)
		_, removed := slices.BinarySearch(c.Removed, id)
		if !removed && (present || c.Present == nil) && (len(changed) == 0 || changed[0].Tablet != id) {
			status.Tablets = append(status.Tablets, tablets[i])
		}
	}
	status.Tablets = append(status.Tablets, changed...)
	for _, p := range c.Progress {
		at, known := FindTablet(status.Tablets, catalog.TabletID(p[0]))
		if !known {
			return nil, wire.Malformed("worker %d reports the progress of tablet %d, which it has not described", status.Node, p[0])
		}
		status.Tablets[at].Applied, status.Tablets[at].Leader = p[1], catalog.NodeID(p[2])
	}
	return &status, nil
}

// emptyColumns has the statistics of an empty tablet.
var emptyColumns [256]ColumnStatus

// ShareEmptyColumns lets the statuses of empty tablets share the memory of their Columns, which must then not be modified.
func (t *TabletStatus) ShareEmptyColumns() {
	filled := func(c ColumnStatus) bool {
		return c.Nulls|c.Bytes|c.Distinct != 0 || len(c.Min)+len(c.Max)+len(c.Frequent)+len(c.Runs) > 0
	}
	if n := len(t.Columns); n > 0 && n <= len(emptyColumns) && !slices.ContainsFunc(t.Columns, filled) {
		t.Columns = emptyColumns[:n:n]
	}
}

// FindTablet returns the position that a tablet has, or would have, among those of a WorkerStatus.
func FindTablet(tablets []TabletStatus, id catalog.TabletID) (at int, found bool) {
	return slices.BinarySearchFunc(tablets, id, func(t TabletStatus, id catalog.TabletID) int { return cmp.Compare(t.Tablet, id) })
}

// StatusChanges asks what has changed on the worker.
func (c *Conn) StatusChanges(ctx context.Context, request StatusRequest) (*StatusChanges, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	var text []byte
	err = c.results(ctx, ActionStatusChanges, body, func(piece []byte) error {
		if len(text)+len(piece) > maxStatusBytes {
			return wire.Malformed("the status of worker %s exceeds %d bytes", c.address, maxStatusBytes)
		}
		text = append(text, piece...)
		return nil
	})
	if err != nil {
		return nil, err
	}
	changes := &StatusChanges{}
	if err := json.Unmarshal(text, changes); err != nil {
		return nil, fmt.Errorf("worker %s: reading its status: %w", c.address, err)
	}
	return changes, nil
}
