package matview

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/completeness"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sqlstate"
)

// Mode is how a refresh has computed a view.
type Mode string

// The modes.
const (
	ModeFull        Mode = "full"
	ModeIncremental Mode = "incremental"
	ModeUnchanged   Mode = "unchanged" // no source had changes
)

// Checkpoint describes the last refresh of a view. It is stored as JSON, in the state table's row of stage 0.
type Checkpoint struct {
	// At is the timestamp at which the view equals its query, and the last one of its microsecond. It is 0 if the
	// refresh has read its transaction's own writes.
	At uint64 `json:"at"`
	Basis
	Digest   string        `json:"digest,omitempty"` // see Dependencies
	Started  time.Time     `json:"started"`
	Duration time.Duration `json:"duration"` // without the wait for the lock, and without the commit
	Mode     Mode          `json:"mode"`
	Reason   string        `json:"reason,omitempty"` // why the refresh of an incremental view was full
	Rows     int64         `json:"rows"`             // of the view
	Wrote    bool          `json:"-"`                // The refresh may have changed those rows.

	// StaleState says that a full refresh has left the stages as they were. Their rows then serve only for estimates.
	StaleState bool `json:"stale_state,omitempty"`

	// Completeness is zero if release 0.6 or an earlier one has refreshed the view.
	Completeness catalog.Completeness `json:"completeness,omitzero"`
	Offsets      completeness.Offsets `json:"offsets,omitempty"`

	// Only a rollup has these.
	FrozenBefore time.Time `json:"frozen_before,omitzero"`
	Late         Late      `json:"late,omitzero"`
}

// The first columns of a state table. Those of package viewdelta follow.
const (
	stageColumn = iota
	checkpointColumn
)

func stateColumns(stages []catalog.Column) []catalog.Column {
	return append([]catalog.Column{
		{Name: "stage", Type: catalog.Integer, Nullable: true}, {Name: "checkpoint", Type: catalog.Text, Nullable: true},
	}, stages...)
}

// isPlaceholder reports whether a checkpoint stands for no refresh. That of a rollup has what must outlast a replaced state table.
func (c Checkpoint) isPlaceholder() bool { return c.Mode == "" }

// checkpointRow returns the row that stores a checkpoint.
func checkpointRow(state *catalog.Table, c Checkpoint) (*columnar.Batch, error) {
	text, err := json.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("encoding a checkpoint: %w", err)
	}
	row := &columnar.Batch{Len: 1}
	for _, column := range state.Columns {
		row.Cols = append(row.Cols, columnar.NewNull(catalog.PhysicalType(column.Type), 1))
	}
	row.Cols[stageColumn] = columnar.NewConst(catalog.Integer, columnar.Bytes([]int32{0}), 1)
	row.Cols[checkpointColumn] = columnar.NewConst(catalog.Text, text, 1)
	return row, nil
}

// scanCheckpoints returns the tablet, the row id, the JSON and the view's id of the rows of stage 0.
func scanCheckpoints(state *catalog.Table) planner.Node {
	scan := &planner.Scan{Table: state, Alias: state.Name, Projection: []int{planner.TabletColumn, planner.RowIDColumn, checkpointColumn, stageColumn}}
	first := &planner.Call{Func: "=", DataType: catalog.Boolean, Null: true, Args: []planner.Expr{
		planner.ColumnOf(scan.Schema(), 3), &planner.Literal{Value: int64(0), DataType: catalog.Integer},
	}}
	return constraint.Project(&planner.Filter{Input: scan, Predicate: first}, []int{0, 1, 2}, idOf(state.StateOf))
}

func idOf(id catalog.TableID) planner.Expr {
	return &planner.Literal{Value: int64(id), DataType: catalog.BigInt}
}

// decodeCheckpoints calls found for the rows of scanCheckpoints.
func decodeCheckpoints(rows *columnar.Batch, found func(catalog.TableID, Checkpoint)) error {
	rows, err := batchutil.Compact(rows)
	if err != nil {
		return err
	}
	for row := range rows.Len {
		var c Checkpoint
		if err := json.Unmarshal(rows.Cols[2].BytesAt(row), &c); err != nil {
			return sqlstate.New(sqlstate.DataCorrupted, "the checkpoint of a materialized view is unreadable: %w", err).
				WithHint("Refresh the view WITH NO DATA, and then again with data.")
		}
		found(catalog.TableID(columnar.Values[int64](rows.Cols[3])[row]), c)
	}
	return nil
}

// tablesPerQuery bounds the branches of a query of checkpoints or counts, which must stay below the limits of a plan.
const tablesPerQuery = 16

func unionOf(branches []planner.Node) planner.Node {
	if len(branches) == 1 {
		return branches[0]
	}
	return &planner.Union{Branches: branches}
}

// Checkpoints returns the checkpoints of views at a snapshot, with the writes of env.Tx. A snapshot of 0 is that of env.Tx, or else the
// present. A view that has not been refreshed in place has no entry.
func (r *Refresher) Checkpoints(ctx context.Context, env txn.Env, snapshot uint64, views []*catalog.Table) (map[catalog.TableID]Checkpoint, error) {
	all, err := r.checkpointsOrPlaceholders(ctx, env, snapshot, views)
	maps.DeleteFunc(all, func(_ catalog.TableID, c Checkpoint) bool { return c.isPlaceholder() })
	return all, err
}

func (r *Refresher) checkpointsOrPlaceholders(ctx context.Context, env txn.Env, snapshot uint64, views []*catalog.Table) (map[catalog.TableID]Checkpoint, error) {
	all := map[catalog.TableID]Checkpoint{}
	to := coordinator.Sink{Snapshot: snapshot, CheckAt: snapshot, Batch: func(rows *columnar.Batch) error {
		return decodeCheckpoints(rows, func(id catalog.TableID, c Checkpoint) {
			if !c.isPlaceholder() || all[id].isPlaceholder() {
				all[id] = c
			}
		})
	}}
	for some := range slices.Chunk(views, tablesPerQuery) {
		err := retry.Usual.Do(ctx, r.cfg.Cluster.Pause(env.State, env.Tx), func(retry.Attempt) (bool, error) {
			var scans []planner.Node
			for _, view := range some {
				if t := metastore.StateTable(r.cfg.Cluster.Current().Meta, view.ID); t != nil {
					scans = append(scans, scanCheckpoints(t))
				}
			}
			if scans == nil {
				return false, nil
			}
			root := unionOf(scans)
			err := r.cfg.Cluster.ReportDropped(ctx, r.query(ctx, env, root, to), coordinator.ScannedTables(root, nil)...)
			return retry.CanRerun(err) || sqlstate.CodeOf(err) == sqlstate.UndefinedTable, err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}
