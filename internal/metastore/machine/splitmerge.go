package machine

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/jobs"
	"skein/internal/metastore/tablecheck"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

func init() {
	register(remote, (*State).reshapeTablets)
	register(remote, (*State).publishReshape)
}

func (s *State) reshapeTablets(r *metastore.ReshapeTablets) metastore.Answer {
	tablets := slices.Clone(r.Tablets)
	record, at := reshapable(s.tables, tablets)
	if record == nil {
		return metastore.Reject(sqlstate.New(sqlstate.UndefinedObject, "tablets %v are not those of a table", r.Tablets))
	}
	if lock := record.Table.Lock; lock != nil && lock.Holder != "" { // The job would end that transaction.
		return metastore.Reject(sqlstate.New(sqlstate.ObjectInUse, "transaction %s is altering table %s", lock.Holder, record.Table.QualifiedName()).
			WithHint("Try again when it has ended."))
	}
	unseen := func(j metastore.Job) bool {
		reshapes := j.Kind == metastore.JobSplit || j.Kind == metastore.JobMerge
		return reshapes && j.State == metastore.JobRunning && j.ID >= r.UnseenJobs
	}
	if r.UnseenJobs != 0 && slices.ContainsFunc(s.jobs.List(), unseen) {
		return metastore.Reject(sqlstate.New(sqlstate.ObjectInUse, "another split or merge has started meanwhile"))
	}
	detail := metastore.Reshape{At: r.At, Automatic: r.Automatic}
	if err := checkReshape(record.Table, r.Kind, at, &detail); err != nil {
		return metastore.Reject(err)
	}
	for i, ordinal := range at {
		tablets[i] = record.Table.Tablets[ordinal].ID
	}
	most := (&metastore.MetaSnapshot{Settings: s.settings}).SettingInt(metastore.SettingSplitBytes)
	if bytes := s.nodes.ReportedBytes(tablets); r.Kind == metastore.JobMerge && bytes > most {
		return metastore.Reject(sqlstate.New(sqlstate.ProgramLimitExceeded, "tablets %v have some %d MiB together, a merged one may have %d MiB",
			tablets, bytes>>20, most>>20).WithHint("The bound is the cluster's setting %s, above which a tablet is split.", metastore.SettingSplitBytes))
	}
	for _, replica := range record.Table.Tablets[at[0]].Replicas { // Each node stores the new tablets beside the old ones.
		if err := s.nodes.MayRewrite(replica.Node, tablets...); err != nil {
			return metastore.Reject(err)
		}
	}
	encoded, err := json.Marshal(detail)
	if err != nil {
		return metastore.Reject(sqlstate.New(sqlstate.InternalError, "encoding a job: %w", err))
	}
	return s.jobReply(s.jobs.Create(&metastore.CreateJob{Kind: r.Kind, Tablets: tablets, Phase: metastore.PhasePlanned, Detail: encoded, AtUnixMS: r.AtUnixMS}))
}

// reshapable returns the visible table or state table that has all the given tablets, or nil, and their ascending positions in it.
func reshapable(tables *tableset.Set, tablets []catalog.TabletID) (record *tableset.Record, at []int) {
	for _, id := range tablets {
		of, ordinal := tables.FindTablet(id)
		if of == nil || !of.InUse() || (record != nil && of != record) || slices.Contains(at, ordinal) {
			return nil, nil
		}
		record, at = of, append(at, ordinal)
	}
	slices.SortFunc(at, func(a, b int) int {
		x, y := &record.Table.Tablets[a], &record.Table.Tablets[b]
		if x.BucketLow != y.BucketLow {
			return int(x.BucketLow) - int(y.BucketLow)
		}
		return bytes.Compare(x.KeyLow, y.KeyLow)
	})
	return record, at
}

// checkReshape returns why the tablets at the given positions cannot be split or merged, or nil.
func checkReshape(t *catalog.Table, kind metastore.JobKind, at []int, r *metastore.Reshape) *sqlstate.Error {
	no := func(format string, args ...any) *sqlstate.Error {
		return sqlstate.New(sqlstate.FeatureNotSupported, "table %s: %w", t.QualifiedName(), fmt.Errorf(format, args...))
	}
	wrong := func(err error) *sqlstate.Error {
		return sqlstate.New(sqlstate.InvalidParameter, "table %s: %w", t.QualifiedName(), err)
	}
	switch {
	case kind == metastore.JobSplit && len(at) == 1 && r.At != nil:
		if parts := r.At.Parts(); parts > catalog.MaxSplitParts || len(t.Tablets)+parts-1 > metastore.MaxTablets {
			return no("one of its %d tablets cannot be split into %d: the limits are %d parts and %d tablets", len(t.Tablets), parts, catalog.MaxSplitParts, metastore.MaxTablets)
		}
		for cut := r.At; cut != nil; cut = cut.Next {
			if !slices.Equal(t.PartitionIDs(), cut.Columns) || t.Partitioning.Buckets != cut.Buckets {
				return no("it is not partitioned by what the tablet is to be split at")
			}
		}
		if _, err := t.DivideAll(&t.Tablets[at[0]], r.At); err != nil {
			return wrong(err)
		}
	case kind == metastore.JobMerge && len(at) == 2 && r.At == nil:
		lower, upper := &t.Tablets[at[0]], &t.Tablets[at[1]]
		if _, err := t.Join(lower, upper); err != nil {
			return wrong(err)
		}
		if !slices.Equal(sortedNodes(lower), sortedNodes(upper)) {
			return no("tablets %d and %d have their replicas on different nodes", lower.ID, upper.ID).
				WithHint("Move the replicas of one of them first.")
		}
	default:
		return sqlstate.New(sqlstate.InvalidParameter, "a %s of %d tablets is not possible", kind, len(at))
	}
	return nil
}

func sortedNodes(t *catalog.Tablet) []catalog.NodeID {
	nodes := make([]catalog.NodeID, len(t.Replicas))
	for i, r := range t.Replicas {
		nodes[i] = r.Node
	}
	slices.Sort(nodes)
	return nodes
}

// beginReshape gives a newly claimed job new targets, unless it is already published. The previous owner's partial copy
// is thus never reused. covered says that the gate compat.Covers is open.
func beginReshape(tables *tableset.Set, job *metastore.Job, covered bool) *sqlstate.Error {
	r, ok := job.Reshape()
	if !ok || job.Phase == metastore.PhasePublished {
		return nil
	}
	record, at := reshapable(tables, job.Tablets)
	if record == nil {
		return sqlstate.New(sqlstate.UndefinedObject, "tablets %v are not those of a table", job.Tablets)
	}
	t := record.Table
	if err := checkReshape(t, job.Kind, at, &r); err != nil {
		return err
	}
	r.Sources, r.Targets = nil, nil
	var generation, added uint64
	for _, ordinal := range at {
		r.Sources = append(r.Sources, t.Tablets[ordinal])
		generation = max(generation, t.Tablets[ordinal].Generation)
		added = max(added, t.Tablets[ordinal].Added)
	}
	if job.Kind == metastore.JobSplit {
		r.Targets, _ = t.DivideAll(&r.Sources[0], r.At)
	} else {
		joined, _ := t.Join(&r.Sources[0], &r.Sources[1])
		r.Targets = []catalog.Tablet{joined}
	}
	nodes := make([]catalog.NodeID, len(r.Sources[0].Replicas))
	for i, replica := range r.Sources[0].Replicas {
		nodes[i] = replica.Node
	}
	beginsToSpread := covered && r.Automatic && len(t.Tablets) == 1 && t.Partitioning.Buckets > 1
	for i := range r.Targets {
		tables.Assign(&r.Targets[i], nodes)
		r.Targets[i].Generation, r.Targets[i].Added = generation+1, added
		// Rotation gives each target another first leader. Another split in two must not
		// rotate: replaying a log of format 1 must assign the same replica ids.
		if len(r.Targets) > 2 || beginsToSpread {
			nodes = append(nodes[1:], nodes[0])
		}
	}
	return jobs.SetReshape(job, metastore.PhaseBuilding, r)
}

func (s *State) publishReshape(r *metastore.PublishReshape) metastore.Answer {
	job, err := s.jobs.InPhase(r.ID, r.Epoch, metastore.PhaseCatching)
	if err != nil {
		return metastore.Reject(err)
	}
	detail, ok := job.Reshape()
	record, at := reshapable(s.tables, job.Tablets)
	if !ok || record == nil {
		return metastore.Reject(sqlstate.New(sqlstate.UndefinedObject, "job %d has no tablets to publish", r.ID))
	}
	t := *record.Table
	if len(t.Partitioning.Columns) == 0 && !t.Keyless() {
		t.Partitioning = catalog.Partitioning{Kind: catalog.Range, Columns: slices.Clone(t.PrimaryKey)}
	}
	first := slices.Min(at)
	detail.Sources = detail.Sources[:0:0]
	tablets := make([]catalog.Tablet, 0, len(t.Tablets)+1)
	for i := range t.Tablets {
		if i == first {
			tablets = append(tablets, detail.Targets...)
		}
		if !slices.Contains(at, i) {
			tablets = append(tablets, t.Tablets[i])
		}
	}
	for _, ordinal := range at {
		detail.Sources = append(detail.Sources, t.Tablets[ordinal])
	}
	t.Tablets, t.Layout = tablets, s.Counters.Version+1
	if err := tablecheck.Table(&t); err != nil {
		return metastore.Reject(err)
	}
	if err := jobs.SetReshape(&job, metastore.PhasePublished, detail); err != nil {
		return metastore.Reject(err)
	}
	job.Note, job.UpdatedUnixMS = r.Note, r.AtUnixMS
	for i := range detail.Sources {
		s.jobs.DropRepair(detail.Sources[i].ID) // nobody needs the replica any more
		s.tables.PutSuccessor(metastore.Successor{Tablet: detail.Sources[i].ID, Table: t.ID, Followers: metastore.TabletIDs(detail.Targets)})
	}
	s.tables.DropBounds(detail.Sources) // They were lifted before the seal.
	s.tables.Put(&tableset.Record{Table: &t, Hidden: record.Hidden, CreatedUnixMS: record.CreatedUnixMS})
	answer := s.jobReply(s.jobs.Store(job), nil)
	answer.Table = &t
	return answer
}
