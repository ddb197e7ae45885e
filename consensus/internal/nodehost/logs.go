package nodehost

import (
	"reflect"

	"github.com/cockroachdb/pebble/v2"
	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/raftio"

	"skein/consensus/internal/groupcommit"
)

// wrapLogs puts Skein's layers on top of the log store of a host that has started no replica.
func wrapLogs(host *dragonboat.NodeHost) (shared *groupcommit.LogDB, err error) {
	err = catch(func() (err error) {
		logs, cfg := field(host, hostGuarded, hostLogs), host.NodeHostConfig()
		var stores []groupcommit.Store
		for _, shard := range field(logs.Interface(), logShards).Seq2() {
			stores = append(stores, field(shard.Interface(), shardStore, storePebble).Interface().(groupcommit.Store))
			field(shard.Interface(), shardStore, storeWriteOptions).Interface().(*pebble.WriteOptions).Sync = false
		}
		if shared, err = groupcommit.Open(logs.Interface().(raftio.ILogDB), stores, cfg.Expert.FS, cfg.NodeHostDir); err != nil {
			return err
		}
		wrapped := reflect.ValueOf(orderCompactions(shared))
		logs.Set(wrapped)
		field(host, hostEngine, engineLogs).Set(wrapped)
		return nil
	})
	return shared, err
}
