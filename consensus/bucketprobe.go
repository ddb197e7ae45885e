package consensus

import (
	"context"
	"errors"
	"path"
	"sync/atomic"
	"time"

	"skein/internal/base/cadence"
	"skein/storage"
)

const (
	bucketProbeEvery   = time.Second
	bucketProbeTimeout = 5 * time.Second
	// bucketProbeName is an object below the cluster's id that need not exist.
	bucketProbeName = "probe"
)

// bucketProbe finds the end of a bucket's outage. The store knows only how its last request has ended, so an idle worker
// would otherwise report that failure forever.
type bucketProbe struct {
	// past is a failure of the store after which the bucket has answered.
	past atomic.Pointer[error]
}

// BucketUsage is that of the node's store, without a Failure after which the bucket has answered a probe.
func (n *Node) BucketUsage() storage.BucketUsage {
	usage := n.store.BucketUsage()
	if past := n.bucketProbe.past.Load(); past != nil && *past == usage.Failure {
		usage.Failure = nil
	}
	return usage
}

// probeBucket sends a request to the bucket at intervals while that has a failure, until ctx ends.
func (n *Node) probeBucket(ctx context.Context) {
	for n.cfg.Host.Bucket != nil && cadence.Sleep(ctx, bucketProbeEvery) {
		failure := n.BucketUsage().Failure
		if failure == nil {
			continue
		}
		trying, cancel := context.WithTimeout(ctx, bucketProbeTimeout)
		err := n.cfg.Host.Bucket.ReadAt(trying, path.Join(n.meta.Local().ClusterID, bucketProbeName), make([]byte, 1), 0)
		cancel()
		if err == nil || errors.Is(err, storage.ErrNoObject) {
			n.bucketProbe.past.Store(&failure)
		}
	}
}
