package lakescan

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"sync/atomic"

	"skein/internal/files/lake"
	"skein/planner"
)

// selectionKey names a knownSelection in a lake.Cache.
type selectionKey [sha256.Size]byte

type knownSelection struct {
	id     uint64
	filter planner.Expr
}

var lastSelectionID atomic.Uint64

// selectionID returns the lake.Selection.ID of a scan. The snapshots of a table share it while their columns are the same.
func (t *Table) selectionID(demand lake.Demand, projection []int, filter planner.Expr) (uint64, error) {
	columns, err := json.Marshal(t.columns)
	if err != nil {
		return 0, err
	}
	text := fmt.Sprint(filter)
	key := selectionKey(sha256.Sum256(fmt.Appendf(columns, "%t %v %s", demand.Counts, projection, text)))
	known, ok := t.cache.Get(key).(knownSelection)
	if !ok || !planner.EqualExpr(known.filter, filter) { // Different filters can print alike.
		const filterFactor = 16 // estimates the memory of a filter from its text
		known = knownSelection{lastSelectionID.Add(1), filter}
		t.cache.Put(key, known, filterFactor*len(text))
	}
	return known.id, nil
}
