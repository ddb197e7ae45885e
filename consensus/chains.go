package consensus

import (
	"context"

	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/cataloglog"
	"skein/internal/metastore/machine"
	"skein/internal/proto/archiveproto"
)

// pollChain replicates a poll, and answers it from the local replica. Only this node builds the reply, and it holds no
// lock meanwhile.
func pollChain(ctx context.Context, m *Meta, r metastore.PollChain) (*archiveproto.Reply, error) {
	if err := checkGate(ctx, compat.Archiving, m.Local(), m.Snapshot); err != nil {
		return nil, err
	}
	if err := checkPlausible(m.host.clock, m.Local(), archiveproto.TimestampOf(r.UpTo)); err != nil {
		return nil, err
	}
	if _, err := m.command(ctx, r); err != nil {
		return nil, err
	}
	var reader cataloglog.Reader
	err := inspect(m.sm, func(s *machine.State) error {
		reader = s.CatalogLog.Reader(r)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return reader.Reply(ctx)
}
