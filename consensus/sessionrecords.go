package consensus

import (
	"context"

	"skein/internal/base/compat"
	"skein/internal/metastore/machine"
	"skein/internal/metastore/sessionrecord"
)

// sessionRecords serves the gateways' requests for the records of Flight clients.
type sessionRecords struct{ meta *Meta }

func (s sessionRecords) put(ctx context.Context, r sessionrecord.Put) (current sessionrecord.Record, err error) {
	if err := checkGate(ctx, compat.SessionTokens, s.meta.Local(), s.meta.Snapshot); err != nil {
		return current, err
	}
	if _, err := s.meta.command(ctx, r); err != nil {
		return current, err
	}
	err = inspect(s.meta.sm, func(state *machine.State) error {
		current = state.Sessions.Find(r.Key)
		return nil
	})
	return current, err
}

func (s sessionRecords) get(ctx context.Context, r sessionrecord.Get) (records []sessionrecord.Record, err error) {
	if _, err := s.meta.Snapshot(ctx); err != nil {
		return nil, err
	}
	err = inspect(s.meta.sm, func(state *machine.State) error {
		for _, key := range r.Keys {
			records = append(records, state.Sessions.Find(key))
		}
		return nil
	})
	return records, err
}
