package consensus

import (
	"context"

	"skein/catalog"
	"skein/consensus/internal/sweep"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/machine"
	"skein/internal/metastore/sweepstate"
)

// sweepMeta implements sweep.Meta.
type sweepMeta struct{ host *Host }

func (m sweepMeta) State(ctx context.Context) (sweepstate.State, error) {
	s, err := m.host.Meta().Snapshot(ctx)
	if err != nil {
		return sweepstate.State{}, err
	}
	return s.Sweep, nil
}

func (m sweepMeta) Update(ctx context.Context, u sweepstate.Update) (sweepstate.State, error) {
	meta := m.host.Meta()
	err := checkGate(ctx, compat.ColdRows, meta.Local(), meta.Snapshot)
	if err == nil {
		_, err = meta.command(ctx, u)
	}
	return meta.Local().Sweep, err
}

func (m sweepMeta) Layout(ctx context.Context) (sweep.Layout, error) {
	var next catalog.TabletID
	meta := m.host.Meta()
	if err := inspect(meta.sm, func(s *machine.State) error { next = s.Counters.NextTablet; return nil }); err != nil {
		return sweep.Layout{}, err
	}
	s, err := meta.Snapshot(ctx)
	if err != nil {
		return sweep.Layout{}, err
	}
	return sweepLayout(s, next), nil
}

// sweepLayout has the tablets whose replicas the reconciler keeps.
func sweepLayout(s *metastore.MetaSnapshot, next catalog.TabletID) sweep.Layout {
	layout := sweep.Layout{Tablets: map[catalog.TabletID][]catalog.NodeID{}, NextTablet: next}
	for _, node := range s.InUse() {
		layout.Workers = append(layout.Workers, node.ID)
	}
	add := func(_ *catalog.Table, tablet *catalog.Tablet) {
		nodes := layout.Tablets[tablet.ID]
		for _, r := range s.Running(tablet).Replicas {
			nodes = append(nodes, r.Node)
		}
		layout.Tablets[tablet.ID] = nodes
	}
	metastore.EachUnlistedTablet(s, add)
	metastore.EachTable(s, func(t *catalog.Table) {
		for i := range t.Tablets {
			add(t, &t.Tablets[i])
		}
	})
	return layout
}

// handleSweepCall serves the calls of package sweepstate.
func (m *Meta) handleSweepCall(ctx context.Context, command string, body []byte) ([]byte, error) {
	s, err := m.host.checks.sweeper()
	if err != nil {
		return nil, err
	}
	done := func(count int, err error) (sweepstate.Done, error) {
		return sweepstate.Done{Count: int64(count), Version: m.Local().Version}, err
	}
	switch command {
	case sweepstate.CallPin:
		return handle(ctx, command, body, func(ctx context.Context, r sweepstate.Pin) (sweepstate.Done, error) { return done(s.Pin(ctx, r.Name)) })
	case sweepstate.CallUnpin:
		return handle(ctx, command, body, func(ctx context.Context, r sweepstate.Unpin) (sweepstate.Done, error) {
			return done(1, s.Unpin(ctx, r.Name))
		})
	}
	return handle(ctx, command, body, func(ctx context.Context, _ sweepstate.Resume) (sweepstate.Done, error) {
		resumed, err := s.Resume(ctx)
		if !resumed {
			return done(0, err)
		}
		return done(1, nil)
	})
}
