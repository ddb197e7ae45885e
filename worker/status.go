package worker

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"runtime"
	runtimemetrics "runtime/metrics"
	"syscall"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/sqlstate"
	"skein/storage"
	"skein/worker/internal/statuslog"
)

// samplesPerStatus bounds the tablets whose documents one request for the status samples. The others follow later.
const samplesPerStatus = 4

// Status describes the worker and its replicas as of now. The caller must not modify the statistics.
func (s *Server) Status(ctx context.Context) (*flightproto.WorkerStatus, error) {
	changes, err := s.statusSince(ctx, flightproto.StatusRequest{}, false)
	if err != nil {
		return nil, err
	}
	return &changes.Worker, nil
}

// statusAction answers skein.status.
func (s *Server) statusAction(ctx context.Context, body []byte) ([][]byte, error) {
	if err := s.auth.authorize(ctx, flightproto.SubjectStatus, body); err != nil {
		return nil, err
	}
	status, err := s.Status(ctx)
	if err != nil {
		return nil, err
	}
	out, err := json.Marshal(status)
	if err != nil {
		return nil, fmt.Errorf("encoding the worker's status: %w", err)
	}
	return [][]byte{out}, nil
}

// statusChangesAction answers skein.status_changes.
func (s *Server) statusChangesAction(ctx context.Context, body []byte) ([][]byte, error) {
	var request flightproto.StatusRequest
	if json.Unmarshal(body, &request) != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the body of %s is not a status request", flightproto.ActionStatusChanges)
	}
	if err := s.auth.authorize(ctx, flightproto.SubjectStatus, request.Authorization); err != nil {
		return nil, err
	}
	changes, err := s.statusSince(ctx, request, true)
	if err != nil {
		return nil, err
	}
	return changes.Pieces()
}

func (s *Server) statusSince(ctx context.Context, request flightproto.StatusRequest, sketches bool) (*flightproto.StatusChanges, error) {
	s.writes.committing.settle(ctx)
	node := s.cfg.Node
	metadata, opening := node.Metadata(), 0
	if node, ok := node.(realNode); ok {
		opening = node.node.Host().Opening() // before the replicas are listed, so that 0 means that none is missing
	}
	samples := 0
	maySample := func() bool {
		samples++
		return samples <= samplesPerStatus
	}
	changes, err := s.status.Changes(ctx, statuslog.Source{
		Metadata: metadata, Replicas: node.Tablets, Describe: func(r *statuslog.Replica) bool { return describe(node, r, maySample) },
	}, request, sketches)
	if err != nil {
		return nil, err
	}
	queries, fragments := s.fragments.registry.size()
	meta, status := node.MetaStatus(), &changes.Worker
	*status = flightproto.WorkerStatus{
		Node:            node.ID(),
		Version:         flightproto.Version,
		Clock:           node.Clock().Now(),
		MetadataVersion: metadata.Version,
		Fragments:       fragments,
		Queries:         queries,
		Writes:          s.writes.openStreams(),
		MemoryBytes:     s.fragments.budget.Used(),
		Tablets:         status.Tablets,
		CoreMicros:      s.cfg.CPUTime().Microseconds() / int64(runtime.GOMAXPROCS(0)),
		Cores:           runtime.GOMAXPROCS(0),
		ProcessBytes:    s.cfg.MemoryUse(),
		QueryCacheBytes: s.cfg.QueryCacheBytes,
		Opening:         opening,
		Build:           s.cfg.Version,
		MetaLeader:      meta.Leader,
		MetaApplied:     meta.Applied,
		Seen:            make(map[catalog.NodeID]int64, len(metadata.Seen)),
	}
	if node, ok := node.(realNode); ok {
		space := node.node.Host().Space()
		status.FreeBytes, status.VolumeBytes, status.LowDisk = space.Free, space.Total, space.Low
		status.DiskPressure = space.Pressure
		status.Bucket = bucketStatus(node.node)
		status.MetaFindings = consensus.ChecksOf(node.node).MetaFindings()
	}
	for id, beat := range metadata.Seen {
		status.Seen[id] = beat.UnixMS
	}
	return changes, nil
}

func bucketStatus(node *consensus.Node) flightproto.BucketStatus {
	u := node.BucketUsage()
	return flightproto.BucketStatus{
		Configured: node.Store().HasBucket(), Requests: u.Requests, FailedRequests: u.FailedRequests,
		CacheHits: u.CacheHits, CacheMisses: u.CacheMisses, CacheBytes: u.CacheBytes, Failure: failureText(u.Failure),
	}
}

// maxFailureText bounds the text of an error in a status, which may have one for each tablet.
const maxFailureText = 800

// failureText returns the text of an error, or "" for nil.
func failureText(err error) string {
	if err == nil {
		return ""
	}
	return fmt.Sprintf("%.*s", maxFailureText, err.Error())
}

func processCPUTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // It fails only for wrong arguments.
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// processMemory returns what the Go runtime holds, which is what the memory limit bounds.
func processMemory() int64 {
	samples := []runtimemetrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	runtimemetrics.Read(samples)
	return int64(samples[0].Value.Uint64() - samples[1].Value.Uint64())
}

// describe updates the sizes and statistics of a replica, and returns false if they are unchanged. While transactions
// are in doubt, the columns keep their last statistics.
func describe(node Node, r *statuslog.Replica, maySample func() bool) bool {
	tablet, ok := node.Tablet(r.Tablet)
	if !ok {
		*r = statuslog.Replica{TabletStatus: flightproto.TabletStatus{
			Tablet: r.Tablet, Table: r.Table, Name: r.Name, Leader: r.Leader, Applied: r.Applied, Failure: r.Failure, Findings: r.Findings,
		}}
		return true
	}
	var revision storage.Revision
	if stored, ok := tablet.(realTablet); ok {
		indexes, cooling := stored.IndexBytes(), failureText(stored.CoolingFailure())
		if revision = stored.Revision(); revision == r.Revision && maps.Equal(indexes, r.IndexBytes) && cooling == r.CoolingFailure {
			return false
		}
		r.LocalBytes, r.ColdBytes, r.CoolingFailure = stored.LocalBytes(), stored.ColdBytes(), cooling
		r.HistoryBytes, r.Oldest = stored.HistoryBytes(), stored.OldestTimestamp()
		r.SortKey = stored.Table().SortKey
		r.SortedRows, r.SortedRuns = stored.Sortedness()
		r.FirstRow, r.EndRow = stored.RowIDs() // first, so that LastCommit covers those rows
		r.Bytes, r.IndexBytes, r.LastCommit = stored.LiveBytes(), indexes, stored.LastTimestamp()
	}
	r.Rows, r.Revision = tablet.Rows(), storage.Revision{}
	snapshot, err := tablet.Snapshot(max(node.Clock().Now(), r.LastCommit))
	if err != nil {
		if len(r.Columns) != len(tablet.Table().Columns) {
			r.Columns = nil
		}
		return true
	}
	defer snapshot.Release()
	stats := snapshot.Stats()
	r.Bytes, r.Sketches, r.Revision = stats.Bytes, stats.Sketches, revision
	before, now := r.Columns, statuslog.Extent{TableVersion: tablet.Table().Version, Rows: r.Rows, EndRow: r.EndRow}
	stored, ranged := snapshot.(realSnapshot)
	ranged = ranged && len(node.Metadata().Nodes) > 1
	keepRuns := ranged && len(before) == len(stats.Columns) && r.RunsOf.Resembles(now)
	if ranged && !keepRuns {
		r.RunsOf = now
	}
	r.Columns = make([]flightproto.ColumnStatus, len(stats.Columns))
	for i, c := range stats.Columns {
		r.Columns[i] = flightproto.ColumnStatus{Nulls: c.Nulls, Bytes: max(c.Bytes, c.Weight), Distinct: c.Distinct, Min: c.MinKey, Max: c.MaxKey}
		if keepRuns {
			r.Columns[i].Runs, r.Columns[i].ZoneShare = before[i].Runs, before[i].ZoneShare
		} else if ranged {
			r.Columns[i].Runs, r.Columns[i].ZoneShare = stored.KeyRuns(i), float32(stored.ZoneShare(i))
		}
		for _, f := range c.Frequent {
			r.Columns[i].Frequent = append(r.Columns[i].Frequent, flightproto.FrequentValue(f))
		}
	}
	describePaths(r, snapshot, tablet.Table(), maySample)
	r.ShareEmptyColumns()
	return true
}

// describePaths adds the statistics of JSON paths to the columns of a replica.
func describePaths(r *statuslog.Replica, snapshot Snapshot, table *catalog.Table, maySample func() bool) {
	stored, ok := snapshot.(realSnapshot)
	if !ok {
		return
	}
	paths, current := stored.PathStats(maySample)
	if !current {
		r.Revision = storage.Revision{} // so that the next request describes the replica again
	}
	for i := range min(len(r.Columns), len(table.Columns)) {
		r.Columns[i].Paths = paths[table.ColumnID(i)]
	}
}
