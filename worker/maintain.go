package worker

import (
	"context"
	"encoding/json"
	"fmt"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/sqlstate"
)

// maintainable is a Tablet that VACUUM and ANALYZE can work on.
type maintainable interface {
	Tablet
	ForgetHistory(timestamp uint64)
	Vacuum(context.Context) error
	Analyze(context.Context) error
}

var _ maintainable = realTablet{}

// coolingNode is a Node that can move rows to the bucket and back.
type coolingNode interface {
	CoolNow(context.Context, catalog.TabletID) error
}

var _ coolingNode = realNode{}

// maintainAction answers skein.maintain.
func (s *Server) maintainAction(ctx context.Context, body []byte) ([][]byte, error) {
	var work flightproto.Maintenance
	if json.Unmarshal(body, &work) != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the body of %s is not a maintenance request", flightproto.ActionMaintain)
	}
	if err := s.auth.authorize(ctx, flightproto.SubjectMaintain, work.Authorization); err != nil {
		return nil, err
	}
	if err := s.writes.committing.await(ctx, work.Tablet); err != nil {
		return nil, err
	}
	tablet, err := s.caughtUp(ctx, &work)
	if err == nil && work.Compact {
		tablet.ForgetHistory(work.Forget)
		err = tablet.Vacuum(ctx)
	}
	if node, cools := s.cfg.Node.(coolingNode); cools && err == nil && work.Compact {
		err = node.CoolNow(ctx, work.Tablet)
	}
	if err == nil && work.Analyze {
		err = tablet.Analyze(ctx)
	}
	if _, hosted := s.cfg.Node.Tablet(work.Tablet); err != nil && !hosted {
		err = fmt.Errorf("tablet %d: %w", work.Tablet, consensus.ErrTabletNotHere)
	}
	return [][]byte{{}}, err
}

// caughtUp returns the replica once it has the metadata and the commits that the gateway saw.
func (s *Server) caughtUp(ctx context.Context, work *flightproto.Maintenance) (maintainable, error) {
	node := s.cfg.Node
	if err := observeRequest(node, work.Clock); err != nil {
		return nil, err
	}
	if err := node.WaitMetadata(ctx, work.MetadataVersion); err != nil {
		return nil, err
	}
	// The hold of an archive advances without a version. An outdated one would silently keep deleted rows.
	if synced, ok := node.(interface{ SyncMetadata(context.Context) error }); ok && work.Compact && len(node.Metadata().Chains) > 0 {
		if err := synced.SyncMetadata(ctx); err != nil {
			return nil, err
		}
	}
	if err := node.ReadAt(ctx, work.Tablet, work.Clock); err != nil {
		return nil, err
	}
	replica, _ := node.Tablet(work.Tablet)
	tablet, hosted := replica.(maintainable)
	table, exists := node.Metadata().Table(work.Table)
	if !hosted || !exists || tablet.Table().ID != table.ID {
		return nil, fmt.Errorf("tablet %d: %w", work.Tablet, consensus.ErrTabletNotHere)
	}
	if table.Supersedes(tablet.Table()) {
		return tablet, tablet.SetTable(table)
	}
	return tablet, nil
}
