package procedure

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/stmtstate"
	"skein/internal/base/sqllex"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sql"
	"skein/sqlstate"
)

// callSplitOrMerge runs skein.split_tablet and skein.merge_tablets, which return when the job has ended. Cancelling the
// statement does not stop the job.
//
// The balancer may move a replica at any time, so the statement waits for such a move.
func (e *Executor) callSplitOrMerge(ctx context.Context, state stmtstate.State, c *sql.Call) (int64, error) {
	tablets := make([]catalog.TabletID, 1, 2)
	if c.Procedure == sql.MergeTablets {
		tablets = tablets[:2]
	}
	for i := range tablets {
		var err error
		tablets[i], err = tabletArgument(c, i)
		if err != nil {
			return 0, err
		}
	}
	for {
		snap, err := e.cluster.Fresh(ctx)
		if err != nil {
			return 0, err
		}
		reply, refusal := e.beginSplitOrMerge(ctx, state, c, snap, tablets)
		if refusal == nil {
			return 1, e.awaitJob(ctx, reply)
		}
		if sqlstate.CodeOf(refusal) != sqlstate.ObjectInUse {
			return 0, refusal
		}
		later, err := e.cluster.Fresh(ctx)
		if err != nil {
			return 0, err
		}
		move, ok := moveSince(snap.Meta, later.Meta, tablets)
		if !ok {
			return 0, refusal
		}
		err = e.cluster.Await(ctx, func(meta *metastore.MetaSnapshot) (bool, error) {
			job, ok := meta.Job(move)
			return !ok || job.State != metastore.JobRunning, nil
		})
		if err != nil {
			return 0, err
		}
	}
}

// moveSince finds a move of one of the tablets that had not ended in the earlier metadata.
func moveSince(earlier, later *metastore.MetaSnapshot, tablets []catalog.TabletID) (id uint64, ok bool) {
	for _, job := range later.Jobs {
		if job.Kind != metastore.JobMove || !slices.ContainsFunc(job.Tablets, func(t catalog.TabletID) bool { return slices.Contains(tablets, t) }) {
			continue
		}
		if was, known := earlier.Job(job.ID); !known || was.State == metastore.JobRunning {
			return job.ID, true
		}
	}
	return 0, false
}

func (e *Executor) beginSplitOrMerge(ctx context.Context, state stmtstate.State, c *sql.Call, snap *cluster.Snapshot, tablets []catalog.TabletID) (reply metastore.TableReply, err error) {
	if c.Procedure == sql.MergeTablets {
		if table := snap.Meta.TableOf(tablets[0]); table != nil && table.Keyless() { // The rows of the first source come first.
			place := func(id catalog.TabletID) int {
				return slices.IndexFunc(table.Tablets, func(t catalog.Tablet) bool { return t.ID == id })
			}
			tablets = slices.SortedFunc(slices.Values(tablets), func(a, b catalog.TabletID) int { return place(a) - place(b) })
		}
		request := metastore.ReshapeTablets{Kind: metastore.JobMerge, Tablets: tablets, AtUnixMS: walltime.Now().UnixMilli()}
		err = e.cluster.Meta(ctx, request, &reply)
		return reply, err
	}
	tablet := tablets[0]
	table := snap.Meta.TableOf(tablet)
	if table == nil {
		return reply, sqlstate.New(sqlstate.UndefinedObject, "tablet %d does not exist", tablet).WithHint("See the table skein.tablets.")
	}
	request := metastore.SplitTablet{Tablet: tablet, AtUnixMS: walltime.Now().UnixMilli()}
	if len(c.Args) > 1 {
		request.At, err = splitKeyOf(ctx, state, table, c.Args[1].(*planner.Literal))
		if err != nil {
			return reply, err
		}
	}
	err = e.cluster.MetaAt(ctx, snap.ReplicasLeaderFirst(tablet), request, &reply)
	return reply, err
}

func tabletArgument(c *sql.Call, i int) (catalog.TabletID, error) {
	n, ok := c.Args[i].(*planner.Literal).Value.(int64)
	if !ok || n <= 0 {
		return 0, sqlstate.New(sqlstate.InvalidParameter, "argument %d of %s must be the number of a tablet", i+1, c.Procedure)
	}
	return catalog.TabletID(n), nil
}

// splitKeyOf parses the point at which to split a tablet: a bucket for a hash-partitioned table, and otherwise a value
// of the first partitioning column.
func splitKeyOf(ctx context.Context, state stmtstate.State, t *catalog.Table, key *planner.Literal) (*catalog.Splitter, error) {
	text, ok := key.Value.(string)
	if !ok {
		return nil, sqlstate.New(sqlstate.InvalidParameter, "the key to split at is NULL")
	}
	at := &catalog.Splitter{Columns: t.PartitionIDs(), Buckets: t.Partitioning.Buckets}
	if len(at.Columns) == 0 {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "table %s has neither partition columns nor a primary key to split at", t.QualifiedName()).
			WithHint("Leave the key out.")
	}
	if at.Buckets > 0 {
		bucket, err := strconv.ParseUint(strings.TrimSpace(text), 10, 32)
		if err != nil {
			return nil, sqlstate.New(sqlstate.InvalidText, "table %s is hashed: %q is not a bucket to split at", t.QualifiedName(), text)
		}
		at.Bucket = uint32(bucket)
		return at, nil
	}
	column := t.Columns[t.ColumnByID(at.Columns[0])]
	column.Default = sqllex.QuoteString(text)
	value, err := sql.Default(state.Context(ctx), &column)
	if err != nil {
		return nil, sqlstate.New(sqlstate.InvalidText, "%q is not a value of column %q to split at", text, column.Name).
			WithHint("Give a constant of type %s.", catalog.TypeName(column.Type))
	}
	literal, ok := value.(*planner.Literal)
	if !ok || literal.Value == nil {
		return nil, sqlstate.New(sqlstate.InvalidText, "%q is not a value of column %q to split at", text, column.Name)
	}
	at.Key, err = catalog.AppendKeyValue(nil, column.Type, literal.Value)
	return at, err
}

// awaitJob waits for the end of the job that a command has begun. An aborted one
// is an error.
func (e *Executor) awaitJob(ctx context.Context, begun metastore.TableReply) error {
	if begun.Job == nil {
		return sqlstate.New(sqlstate.InternalError, "the command has begun no job")
	}
	return e.cluster.Await(ctx, func(meta *metastore.MetaSnapshot) (bool, error) { return jobEnded(meta, begun) })
}

// jobEnded reports whether the job that a command has begun is over, and why it has failed.
func jobEnded(meta *metastore.MetaSnapshot, begun metastore.TableReply) (bool, error) {
	switch job, ok := meta.Job(begun.Job.ID); {
	case !ok && meta.Version >= begun.Version:
		return true, sqlstate.New(sqlstate.UndefinedObject, "job %d has ended, and its record has been removed", begun.Job.ID).
			WithHint("See skein.tablets for whether it has taken effect.")
	case ok && job.State == metastore.JobAborted:
		return true, sqlstate.New(sqlstate.ObjectNotInState, "job %d, the %s of tablets %v, was aborted: %s", job.ID, job.Kind, job.Tablets, job.Error)
	default:
		return ok && job.State == metastore.JobDone, nil
	}
}
