package cluster

import (
	"sync/atomic"
	"testing"

	"skein/catalog"
	"skein/gateway/internal/gatewaytest"
	"skein/internal/metastore"
)

func TestStaleMetadataExpiresNoLock(t *testing.T) {
	t.Parallel()
	f := gatewaytest.NewCluster(t, 1)
	var failing atomic.Bool
	f.Workers[0].OnMeta = func(command string) error {
		if command == metastore.CallSnapshot && failing.Load() {
			return gatewaytest.ErrWorkerLost
		}
		return nil
	}
	c, lock := connect(t, f), &catalog.WriteLock{Holder: "txn", UntilUnixMS: 1}
	if !c.lockExpired(t.Context(), nil, lock, 2) {
		t.Error("a lock without a renewal has not expired")
	}
	if failing.Store(true); c.lockExpired(t.Context(), nil, lock, 2) {
		t.Error("a lock has expired although its renewals could not be read")
	}
}
