package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/consensus/internal/sweep"
	"skein/internal/metastore/sweepstate"
	"skein/internal/proto/consistency"
	"skein/sqlstate"
	"skein/storage"
)

// objectsPerPage keeps an answer to consistency.ListObjects at about 1 MB.
const objectsPerPage = 8192

// listObjects answers consistency.ListObjects. It wakes no Raft group.
func (c *Checks) listObjects(after consistency.Object) *consistency.ObjectPage {
	return sweep.Page(func(yield func(catalog.TabletID, storage.Objects) bool) {
		for _, r := range c.host.replicas.all() {
			if r.tabletID < after.Tablet || !r.isOpen() || r.health() != nil {
				continue
			}
			// A replica that was closed meanwhile may have forgotten its objects.
			objects := r.sm.tablet.Objects()
			if now, _ := c.host.replicas.running(r.tabletID); now == r && !yield(r.tabletID, objects) {
				return
			}
		}
	}, after, objectsPerPage)
}

// verifyObject reads an object whole. The Status is Incomplete if the local replica has stopped naming it. An outage is an
// error. No outcome marks the replica as damaged, because all replicas have the same object.
func (c *Checks) verifyObject(ctx context.Context, o consistency.Object, pace storage.Pace) (consistency.Reply, error) {
	object := storage.Object{Name: o.Name, Size: o.Size}
	named := func() bool {
		r, err := c.host.replicas.running(o.Tablet)
		return err == nil && slices.Contains(r.sm.tablet.Objects().Named, object)
	}
	if !named() {
		return consistency.Reply{Status: consistency.Incomplete}, nil
	}
	err := c.host.cfg.Store.VerifyObject(ctx, object, func(ctx context.Context, bytes int) error {
		c.scrubber.bytes.Add(uint64(bytes))
		return pace(ctx, bytes)
	})
	switch {
	case err == nil:
		return consistency.Reply{Status: consistency.Consistent}, nil
	case sqlstate.CodeOf(err) != sqlstate.DataCorrupted:
		return consistency.Reply{}, err
	case !named():
		return consistency.Reply{Status: consistency.Incomplete}, nil
	}
	return consistency.Reply{Status: consistency.Corrupt, Detail: err.Error()}, nil
}

// compareWithObjects runs a comparison on demand, and then reads all objects of the tablet at full speed.
func (c *Checks) compareWithObjects(ctx context.Context, id catalog.TabletID) (consistency.Reply, error) {
	reply, err := c.comparer.compare(ctx, id, true)
	if err != nil || id == catalog.MetaGroupID || !c.host.localMetadata().Sweep.InUse() {
		return reply, err
	}
	faults, err := c.verifyObjectsOf(ctx, id)
	if ctx.Err() != nil {
		return reply, context.Cause(ctx)
	}
	add := func(status consistency.Status, detail string) {
		if slices.Index(consistency.Statuses[:], status) > slices.Index(consistency.Statuses[:], reply.Status) {
			reply.Status = status
		}
		reply.Detail = strings.TrimPrefix(reply.Detail+"; "+detail, "; ")
	}
	if len(faults) > 0 {
		add(consistency.Corrupt, fmt.Sprintf("missing or damaged objects in the bucket: %d, the first is %s", len(faults), faults[0].Object))
	}
	if err != nil {
		add(consistency.Incomplete, "the objects in the bucket were not all read: "+err.Error())
	}
	return reply, nil
}

// verifyObjectsOf also records its outcome in the meta group.
func (c *Checks) verifyObjectsOf(ctx context.Context, id catalog.TabletID) ([]sweepstate.Fault, error) {
	r, err := c.host.running(id)
	if err != nil {
		return nil, err
	}
	objects := r.sm.tablet.Objects().Named
	if len(objects) == 0 {
		return nil, nil
	}
	sweeper, err := c.sweeper()
	if err != nil {
		return nil, err
	}
	if err := c.onDemand.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer c.onDemand.Release(1)
	var found []sweepstate.Fault
	var cleared []string
	known := c.host.localMetadata().Sweep.Faults
	for _, o := range objects {
		var reply consistency.Reply
		if reply, err = c.verifyObject(ctx, consistency.Object{Tablet: id, Name: o.Name, Size: o.Size}, unpaced); err != nil {
			break
		}
		wasFaulty := slices.ContainsFunc(known, func(f sweepstate.Fault) bool { return f.Object == o.Name })
		if reply.Status == consistency.Corrupt {
			found = append(found, sweeper.NewFault(id, o.Name, false, reply.Detail))
		} else if reply.Status == consistency.Consistent && wasFaulty {
			cleared = append(cleared, o.Name)
		}
	}
	if len(found)+len(cleared) > 0 {
		_, recording := sweeper.Meta.Update(ctx, sweepstate.Update{Found: found[:min(len(found), sweepstate.MaxFaults)], Cleared: cleared})
		err = errors.Join(err, recording)
	}
	return found, err
}

// SweptObjects returns how many objects this node has deleted from the bucket since its start.
func (c *Checks) SweptObjects() uint64 { return c.swept.Load() }
