package consensus

import (
	"context"
	"log/slog"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftio"

	"skein/catalog"
)

func TestRechecksOfALogStoreArePaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		looks := 0
		logs := &raftLogs{log: slog.New(slog.DiscardHandler), background: func(func(context.Context)) { looks++ }}
		expect := func(when string, group uint64, want int) {
			t.Helper()
			if logs.recheckBusy(group); looks != want {
				t.Errorf("%s: %d looks, want %d", when, looks, want)
			}
		}
		expect("at first", 1, 1)
		expect("for another group of the store", 1+logStores, 1)
		expect("for another store", 2, 2)
		time.Sleep(refusedTimeout)
		expect("later", 1, 3)
	})
}

func TestLogsOfTablets(t *testing.T) {
	h := newFakeHost(t)
	h.fakeRaft.info.LogInfo = []raftio.NodeInfo{{ShardID: catalog.MetaGroupID, ReplicaID: 1}, {ShardID: 7, ReplicaID: 4}}
	if got := h.logs.tablets(); !maps.Equal(got, map[catalog.TabletID]uint64{7: 4}) {
		t.Errorf("logs %v", got)
	}
	if _, err := h.logs.has(h.addReplica(7, 1, 0).group); err == nil {
		t.Error("a panic of dragonboat is no error")
	}
}
