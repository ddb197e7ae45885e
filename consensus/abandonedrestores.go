package consensus

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/cadence"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
)

// restoreLease is a staging.Lease at one position.
type restoreLease struct {
	id       catalog.SequenceID
	position int64
}

// dropAbandonedRestores lets the meta group's leader drop the staging schemas of killed restores, until ctx ends.
// It counts its own ticks, so neither a pause of this node nor an election ends a lease.
func dropAbandonedRestores(ctx context.Context, n *Node) {
	var idle map[restoreLease]int64
	for cadence.Sleep(ctx, time.Second) {
		if !syncutil.IsClosed(n.ready) || !n.meta.IsLeader() {
			idle = nil
			continue
		}
		var abandoned []metastore.Schema
		idle, abandoned = ageRestoreLeases(n.meta.Local(), idle)
		for _, schema := range abandoned {
			// The id protects the schema of a restore that has started again meanwhile.
			request := metastore.DropSchema{RequestID: uuid.NewString(), Name: schema.Name, ID: schema.ID, Cascade: true}
			trying, cancel := context.WithTimeout(ctx, endTimeout)
			_, err := n.meta.command(trying, request)
			if cancel(); err != nil {
				n.log.Debug("dropping a staging schema failed, will retry", "schema", schema.Name, "error", err)
				break
			}
			n.log.Info("dropped a staging schema of an abandoned restore", "schema", schema.Name)
		}
	}
}

// ageRestoreLeases adds a second to the idle time of each lease that has not moved. It also returns the schemas of the
// expired leases. A lease's own schema is last, so that an interrupted cleanup goes on.
func ageRestoreLeases(s *metastore.MetaSnapshot, before map[restoreLease]int64) (map[restoreLease]int64, []metastore.Schema) {
	idle, abandoned := map[restoreLease]int64{}, []metastore.Schema(nil)
	for _, schema := range s.Schemas {
		if !staging.IsSchema(schema.Name) {
			continue
		}
		q := s.SequenceNamed(schema.Name, staging.Lease)
		// The lease of another user must not end a superuser's restore.
		if q == nil || !s.AccessOf(q.ACL.OwnerName()).Superuser {
			continue
		}
		lease := restoreLease{q.ID, q.Last}
		idle[lease] = before[lease] + 1
		if idle[lease] <= q.Start {
			continue
		}
		for _, other := range slices.Backward(s.Schemas) {
			if staging.IsSchema(other.Name) && strings.HasPrefix(other.Name, staging.Prefix(schema.Name)) {
				abandoned = append(abandoned, other)
			}
		}
	}
	return idle, abandoned
}
