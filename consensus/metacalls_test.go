package consensus

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/klauspost/compress/zstd"

	"skein/consensus/internal/consensustest"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/sqlstate"
)

func TestMalformedPackedChangesStayOutOfTheLog(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	m := c.nodes[1].Meta()
	w, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	send := func(r metastore.Request) error {
		body, err := json.Marshal(r)
		if err == nil {
			_, err = m.Handle(consensustest.Context(t), r.Command(), body)
		}
		return err
	}
	commit := func(changes string) error {
		return send(metastore.CommitTransaction{RequestID: "txn", Packed: w.EncodeAll([]byte(changes), nil)})
	}
	for _, changes := range []string{`[{`, `[{"unknown": 1}]`, `[] x`, `{}`} {
		if err := commit(changes); sqlstate.CodeOf(err) != sqlstate.ProtocolViolation {
			t.Errorf("%s: %v", changes, err)
		}
	}
	if err := commit(`[{"schema": {"name": "s"}}]`); err != nil {
		t.Errorf("valid changes: %v", err)
	}
	if s, err := m.Snapshot(consensustest.Context(t)); err != nil || len(s.Schemas) != 1 {
		t.Errorf("the schema is missing: %v", err)
	}
	if err := send(metastore.ReserveID{}); err != nil {
		t.Errorf("reserving an id: %v", err)
	}
}

func TestLargeCatalogsNeedTheRequiredVersion(t *testing.T) {
	local := &metastore.MetaSnapshot{Compatibility: compat.Cluster{Active: 4, Required: 4}}
	check := func(required int) error {
		return checkGate(t.Context(), compat.LargeCatalogs, local, func(context.Context) (*metastore.MetaSnapshot, error) {
			return &metastore.MetaSnapshot{Compatibility: compat.Cluster{Active: 4, Required: required}}, nil
		})
	}
	if err := check(4); sqlstate.CodeOf(err) != sqlstate.ObjectNotInState {
		t.Errorf("before the finalization: %v", err)
	}
	if err := check(5); err != nil {
		t.Errorf("on a replica that lags: %v", err)
	}
}
