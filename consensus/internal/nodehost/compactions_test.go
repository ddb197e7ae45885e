package nodehost

import (
	"context"
	"errors"
	"testing"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
)

// offline is the transport and the registry of a host without replicas.
type offline struct{ Registry }

func (o offline) Create(config.NodeHostConfig, raftio.MessageHandler, raftio.ChunkHandler) raftio.ITransport {
	return o
}
func (offline) Validate(string) bool { return true }
func (offline) Name() string         { return "offline" }
func (offline) Start() error         { return nil }
func (offline) Close() error         { return nil }

func (offline) GetConnection(context.Context, string) (raftio.IConnection, error) {
	return nil, errors.ErrUnsupported
}

func (offline) GetSnapshotConnection(context.Context, string) (raftio.ISnapshotConnection, error) {
	return nil, errors.ErrUnsupported
}

// The requests arrive much faster than the store serves them, so most find an earlier one in its queue.
func TestCompactionsMayDescend(t *testing.T) {
	cfg := config.NodeHostConfig{NodeHostDir: t.TempDir(), RTTMillisecond: 100, RaftAddress: "node"}
	cfg.Expert.TransportFactory, cfg.Expert.LogDB = offline{}, config.GetTinyMemLogDBConfig()
	cfg.Expert.LogDB.Shards, cfg.Expert.Engine = 4, config.GetDefaultEngineConfig() // as many stores as the sync record has
	cfg.Expert.Engine.ExecShards = 4
	host, _, err := Open(cfg, offline{})
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	logs := field(host, hostGuarded, hostLogs).Interface().(*orderedCompactions)
	for group := range uint64(3) {
		var done <-chan struct{}
		for index := uint64(1000); index > 0; index-- {
			if done, err = logs.CompactEntriesTo(group, 1, index); err != nil {
				t.Fatal(err)
			}
		}
		<-done
	}
	if len(logs.pending) != 1 {
		t.Errorf("%d finished compactions are remembered", len(logs.pending))
	}
}
