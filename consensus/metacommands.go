package consensus

import (
	"context"
	"crypto/rand"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/machine"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// CreateTable creates a table and returns it with its ids and placement.
func (m *Meta) CreateTable(ctx context.Context, r metastore.CreateTable) (metastore.TableReply, error) {
	if r.Table == nil {
		return metastore.TableReply{}, sqlstate.New(sqlstate.InvalidTableDefinition, "no table given")
	}
	for _, c := range r.Table.Columns {
		if c.Type == nil {
			continue // The meta group rejects it, with its position.
		}
		if !storable(c.Type) {
			return metastore.TableReply{}, sqlstate.New(sqlstate.FeatureNotSupported, "column %q: type %s cannot be stored", c.Name, catalog.TypeName(c.Type))
		}
	}
	return m.command(ctx, r)
}

// storable reports whether CREATE TABLE can declare a type. For example, it cannot declare an enum inside a struct.
func storable(dt arrow.DataType) bool {
	leaf, _ := coltype.Leaf(dt)
	_, err := catalog.ParseType(catalog.TypeName(dt))
	return err == nil || coltype.IsEnum(leaf)
}

// PublishTable makes a hidden table visible.
func (m *Meta) PublishTable(ctx context.Context, r metastore.PublishTable) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// DropTable removes a table. Its replicas are removed soon after.
func (m *Meta) DropTable(ctx context.Context, r metastore.DropTable) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// AddKey adds a key for signing envelopes.
func (m *Meta) AddKey(ctx context.Context, r metastore.AddKey) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// AlterTable changes a table. Workers apply the change soon after, and then refuse statements that were planned for the
// previous version.
func (m *Meta) AlterTable(ctx context.Context, r metastore.AlterTable) (metastore.TableReply, error) {
	for _, a := range r.Actions {
		if a.Column == nil || a.Column.Type == nil {
			continue // The meta group rejects an action that needs a type.
		}
		if !storable(a.Column.Type) {
			return metastore.TableReply{}, sqlstate.New(sqlstate.FeatureNotSupported, "column %q: type %s cannot be stored", a.Column.Name, catalog.TypeName(a.Column.Type))
		}
	}
	if err := inspect(m.sm, func(s *machine.State) error { return s.CheckColumnCapacity(r) }); err != nil {
		return metastore.TableReply{}, err
	}
	return m.command(ctx, r)
}

// AddTablets adds empty tablets to a keyless table.
func (m *Meta) AddTablets(ctx context.Context, r metastore.AddTablets) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// CreateSchema creates a schema.
func (m *Meta) CreateSchema(ctx context.Context, r metastore.CreateSchema) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// DropSchema removes a schema.
func (m *Meta) DropSchema(ctx context.Context, r metastore.DropSchema) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// LeaseGateway takes or renews a gateway's lease.
func (m *Meta) LeaseGateway(ctx context.Context, r metastore.LeaseGateway) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// EndSessions drops temporary tables.
func (m *Meta) EndSessions(ctx context.Context, r metastore.EndSessions) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// PutUser creates or changes a user. It fails with SQLSTATE 42710 if the user exists, 42704 if it does not, and 55006
// if no user would be left who may create users.
func (m *Meta) PutUser(ctx context.Context, r metastore.PutUser) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// DropUser removes a user, with the SQLSTATEs of PutUser.
func (m *Meta) DropUser(ctx context.Context, r metastore.DropUser) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// SetSetting changes a setting. It fails with SQLSTATE 42704 for an unknown name, and 22023 for an invalid value or the
// name of a secret.
func (m *Meta) SetSetting(ctx context.Context, r metastore.SetSetting) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// RegisterNode records a node in the metadata. It fails with SQLSTATE 55000 for a removed node, a node of another
// cluster, or a different data directory under a known node's id.
func (m *Meta) RegisterNode(ctx context.Context, r metastore.RegisterNode) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// SetNodeState drains, activates or removes a node. It fails with SQLSTATE 42704 for an unknown node, 55000 for an
// invalid state transition, and 55006 if a node to be removed still has replicas.
func (m *Meta) SetNodeState(ctx context.Context, r metastore.SetNodeState) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// AddToken stores a join token.
func (m *Meta) AddToken(ctx context.Context, r metastore.AddToken) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// RedeemToken admits a node. It fails with SQLSTATE 28000 for a bad token.
func (m *Meta) RedeemToken(ctx context.Context, r metastore.RedeemToken) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// CreateJob creates a job, and returns it in TableReply.Job.
func (m *Meta) CreateJob(ctx context.Context, r metastore.CreateJob) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// ClaimJob begins another epoch of a job.
func (m *Meta) ClaimJob(ctx context.Context, r metastore.ClaimJob) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// AdvanceJob takes a job to its next phase.
func (m *Meta) AdvanceJob(ctx context.Context, r metastore.AdvanceJob) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// EndJob ends a job.
func (m *Meta) EndJob(ctx context.Context, r metastore.EndJob) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// CancelJob aborts a job.
func (m *Meta) CancelJob(ctx context.Context, r metastore.CancelJob) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// SplitTablet starts the split of a tablet and returns its job. It fails with SQLSTATE 0A000 if the tablet cannot be
// split.
func (m *Meta) SplitTablet(ctx context.Context, r metastore.SplitTablet) (metastore.TableReply, error) {
	table := m.Local().TableOf(r.Tablet)
	if table == nil {
		return metastore.TableReply{}, sqlstate.New(sqlstate.UndefinedObject, "tablet %d does not exist", r.Tablet)
	}
	if r.At == nil {
		described, _ := table.Tablet(r.Tablet)
		replica, ok := m.host.Tablet(r.Tablet)
		if !ok {
			return metastore.TableReply{}, fmt.Errorf("splitting tablet %d: %w", r.Tablet, ErrTabletNotHere)
		}
		var err error
		switch {
		case !table.Keyless():
			r.At, err = replica.Midpoint(ctx, table, described)
		case replica.Rows() < 2:
			err = sqlstate.New(sqlstate.FeatureNotSupported, "tablet %d of table %s has fewer than two rows and cannot be split", r.Tablet, table.QualifiedName())
		default:
			r.At = table.EvenSplitter(described, 2)
		}
		if err != nil {
			return metastore.TableReply{}, err
		}
	}
	return m.ReshapeTablets(ctx, metastore.ReshapeTablets{
		RequestID: r.RequestID, Kind: metastore.JobSplit, Tablets: []catalog.TabletID{r.Tablet}, At: r.At, Automatic: r.Automatic, AtUnixMS: r.AtUnixMS,
		UnseenJobs: r.UnseenJobs,
	})
}

// ReshapeTablets starts a split or merge.
func (m *Meta) ReshapeTablets(ctx context.Context, r metastore.ReshapeTablets) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// PublishReshape replaces the source tablets of a split or merge with its targets.
func (m *Meta) PublishReshape(ctx context.Context, r metastore.PublishReshape) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// MoveReplica starts a move, which continues in the background and across restarts. It returns the job in
// TableReply.Job. It fails with SQLSTATE 55006 if another operation is running on the tablet, and 42704 for an unknown
// node or replica.
func (m *Meta) MoveReplica(ctx context.Context, r metastore.MoveReplica) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// AdvanceMove takes a move to its next phase.
func (m *Meta) AdvanceMove(ctx context.Context, r metastore.AdvanceMove) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// AskMove opens a move's next round of health confirmation.
func (m *Meta) AskMove(ctx context.Context, r metastore.AskMove) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// VouchMove confirms a replica's health in a move.
func (m *Meta) VouchMove(ctx context.Context, r metastore.VouchMove) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// AbortMove aborts a move. It fails with SQLSTATE 55000 if the move is too far along.
func (m *Meta) AbortMove(ctx context.Context, r metastore.AbortMove) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// FinishMove deletes the record of a move.
func (m *Meta) FinishMove(ctx context.Context, r metastore.FinishMove) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// RepairReplica requests the replacement of a damaged replica. It fails with SQLSTATE XX001 if there is no replica to
// rebuild it from, and 55006 if another replica of the tablet is being replaced.
func (m *Meta) RepairReplica(ctx context.Context, r metastore.RepairReplica) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// AskRepair opens a repair's next round of health confirmation.
func (m *Meta) AskRepair(ctx context.Context, r metastore.AskRepair) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// VouchRepair confirms a replica's health in a repair.
func (m *Meta) VouchRepair(ctx context.Context, r metastore.VouchRepair) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

// FinishRepair ends a repair.
func (m *Meta) FinishRepair(ctx context.Context, r metastore.FinishRepair) (metastore.TableReply, error) {
	return m.command(ctx, r)
}

func (m *Meta) closeCatalog(ctx context.Context, r metastore.CloseCatalog) (metastore.TableReply, error) {
	if err := checkPlausible(m.host.clock, m.Local(), r.Until); err != nil {
		return metastore.TableReply{}, err
	}
	return m.command(ctx, r)
}

// extendDraft previews a transaction's changes on the local replica, once that has all that was committed before the
// call. size is that of the request.
func (m *Meta) extendDraft(ctx context.Context, r metastore.ExtendDraft, size int) (reply metastore.DraftReply, err error) {
	var unpacked int
	r.Changes, unpacked, err = metastore.UnpackChanges(r.Changes, r.Packed)
	if err != nil {
		return reply, sqlstate.New(sqlstate.InvalidParameter, "malformed changes: %w", err)
	}
	if _, err := m.Snapshot(ctx); err != nil {
		return reply, err
	}
	err = inspect(m.sm, func(s *machine.State) (err error) {
		reply, err = s.ExtendDraft(r, max(size, unpacked), rand.Text())
		return err
	})
	return reply, err
}
