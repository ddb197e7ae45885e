package cluster

import (
	"fmt"
	"maps"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/base/hll"
)

// mirror is the gateway's copy of a worker's replica statuses at one version, to which the worker's deltas apply. It is
// immutable. The zero value makes the worker send everything.
type mirror struct {
	version  flightproto.StatusVersion
	tablets  []flightproto.TabletStatus
	sketches workerSketches
}

// workerSketches has the sketches of the tables on one worker. It is immutable.
type workerSketches map[catalog.TableID]*tableSketches

// A tableSketches pointer stays the same while the worker reports no change, so pointers can be compared.
type tableSketches struct{ columns map[int]*hll.Sketch }

// apply returns the worker's status and its mirror after some changes.
func (m mirror) apply(changes *flightproto.StatusChanges) (*flightproto.WorkerStatus, mirror, error) {
	status, err := changes.Apply(m.tablets)
	if err != nil {
		return nil, mirror{}, err
	}
	next := mirror{version: changes.Version, tablets: status.Tablets, sketches: m.sketches}
	if !changes.Whole && changes.Present == nil && len(changes.Sketches) == 0 {
		return status, next, nil
	}
	next.sketches = workerSketches{}
	if !changes.Whole {
		maps.Copy(next.sketches, m.sketches)
	}
	if changes.Present != nil {
		present := map[catalog.TableID]bool{}
		for i := range status.Tablets {
			present[status.Tablets[i].Table] = true
		}
		maps.DeleteFunc(next.sketches, func(id catalog.TableID, _ *tableSketches) bool { return !present[id] })
	}
	for table, encoded := range changes.Sketches {
		columns := make(map[int]*hll.Sketch, len(encoded))
		for id, src := range encoded {
			columns[id] = &hll.Sketch{}
			if err := columns[id].UnmarshalBinary(src); err != nil {
				return nil, mirror{}, fmt.Errorf("reading the sketch of column %d of table %d: %w", id, table, err)
			}
		}
		next.sketches[table] = &tableSketches{columns}
	}
	return status, next, nil
}
