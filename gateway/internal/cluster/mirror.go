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
	replicas replicaList
	sketches workerSketches
}

// workerSketches has the sketches of the tables on one worker. It is immutable.
type workerSketches map[catalog.TableID]*tableSketches

// A tableSketches pointer stays the same while the worker reports no change, so pointers can be compared.
type tableSketches struct{ columns map[int]*hll.Sketch }

// apply returns the worker's status without its Tablets, and its mirror after some changes.
func (m mirror) apply(changes *flightproto.StatusChanges) (*flightproto.WorkerStatus, mirror, error) {
	if changes.Whole {
		m = mirror{}
	}
	replicas, removed, err := m.replicas.apply(changes)
	if err != nil {
		return nil, mirror{}, err
	}
	status, next := new(changes.Worker), mirror{changes.Version, replicas, m.sketches}
	status.Tablets = nil
	left := map[catalog.TableID]bool{}
	for _, id := range removed {
		if r := m.replicas.find(id); r != nil && m.sketches[r.Table] != nil {
			left[r.Table] = true
		}
	}
	for i := 0; i < len(replicas) && len(left) > 0; i++ {
		delete(left, replicas[i].Table)
	}
	if len(left)+len(changes.Sketches) == 0 {
		return status, next, nil
	}
	next.sketches = make(workerSketches, len(m.sketches))
	maps.Copy(next.sketches, m.sketches)
	for table := range left {
		delete(next.sketches, table)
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
