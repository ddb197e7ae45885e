package consensus

import (
	"context"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/consensus/internal/hlc"
	"skein/consensus/internal/meta"
	"skein/internal/base/coltype"
	"skein/sqlstate"
)

// CreateTable creates a table and returns it with its ids and placement.
func (m *Meta) CreateTable(ctx context.Context, r meta.CreateTable) (meta.TableReply, error) {
	if r.Table == nil {
		return meta.TableReply{}, sqlstate.New(sqlstate.InvalidTableDefinition, "no table given")
	}
	for _, c := range r.Table.Columns {
		if c.Type == nil {
			continue // rejected with its position by the meta group
		}
		if !storable(c.Type) {
			return meta.TableReply{}, sqlstate.New(sqlstate.FeatureNotSupported, "column %q: type %s cannot be stored", c.Name, catalog.TypeName(c.Type))
		}
	}
	return m.command(ctx, meta.CmdCreateTable, r)
}

// storable reports whether CREATE TABLE can spell a type. It cannot spell an enum inside a struct.
func storable(dt arrow.DataType) bool {
	leaf, _ := coltype.Leaf(dt)
	_, err := catalog.ParseType(catalog.TypeName(dt))
	return err == nil || coltype.IsEnum(leaf)
}

// PublishTable makes a hidden table visible.
func (m *Meta) PublishTable(ctx context.Context, r meta.PublishTable) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdPublishTable, r)
}

// DropTable removes a table. Its replicas are removed soon after.
func (m *Meta) DropTable(ctx context.Context, r meta.DropTable) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdDropTable, r)
}

// AddKey adds a key that envelopes are signed with.
func (m *Meta) AddKey(ctx context.Context, r meta.AddKey) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdAddKey, r)
}

// AlterTable changes a table. Workers follow soon after; a statement planned
// for the version before is refused by those that have.
func (m *Meta) AlterTable(ctx context.Context, r meta.AlterTable) (meta.TableReply, error) {
	for _, a := range r.Actions {
		if a.Column == nil || a.Column.Type == nil {
			continue // rejected by the meta group where it is needed
		}
		if !storable(a.Column.Type) {
			return meta.TableReply{}, sqlstate.New(sqlstate.FeatureNotSupported, "column %q: type %s cannot be stored", a.Column.Name, catalog.TypeName(a.Column.Type))
		}
	}
	if err := meta.CheckColumnCapacity(m.Local(), r); err != nil {
		return meta.TableReply{}, err
	}
	return m.command(ctx, meta.CmdAlterTable, r)
}

// AddTablets adds empty tablets to a keyless table.
func (m *Meta) AddTablets(ctx context.Context, r meta.AddTablets) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdAddTablets, r)
}

// CreateSchema creates a schema.
func (m *Meta) CreateSchema(ctx context.Context, r meta.CreateSchema) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdCreateSchema, r)
}

// DropSchema removes a schema.
func (m *Meta) DropSchema(ctx context.Context, r meta.DropSchema) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdDropSchema, r)
}

// LeaseGateway takes or renews a gateway's lease.
func (m *Meta) LeaseGateway(ctx context.Context, r meta.LeaseGateway) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdLeaseGateway, r)
}

// EndSessions drops temporary tables.
func (m *Meta) EndSessions(ctx context.Context, r meta.EndSessions) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdEndSessions, r)
}

// PutUser makes or changes a user. SQLSTATE 42710 says that the user exists,
// 42704 that it does not, 55006 that nobody would be left who may make users.
func (m *Meta) PutUser(ctx context.Context, r meta.PutUser) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdPutUser, r)
}

// DropUser removes a user, with the SQLSTATEs of PutUser.
func (m *Meta) DropUser(ctx context.Context, r meta.DropUser) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdDropUser, r)
}

// SetSetting changes a setting. SQLSTATE 42704 says that there is none of the
// name, 22023 that the value is none or that the name is that of a secret.
func (m *Meta) SetSetting(ctx context.Context, r meta.SetSetting) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdSetSetting, r)
}

// RegisterNode announces a node. SQLSTATE 55000 refuses one that was removed,
// one of another cluster and another directory under the id of a known node.
func (m *Meta) RegisterNode(ctx context.Context, r meta.RegisterNode) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdRegisterNode, r)
}

// SetNodeState drains, activates or removes a node. SQLSTATE 42704 says that
// there is none, 55000 that the step is not possible from its state, 55006 that a
// node to be removed still has replicas.
func (m *Meta) SetNodeState(ctx context.Context, r meta.SetNodeState) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdSetNodeState, r)
}

func (m *Meta) setSeat(ctx context.Context, r meta.SetSeat) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdSetSeat, r)
}

func (m *Meta) heartbeat(ctx context.Context, r meta.Heartbeat) error {
	_, err := m.command(ctx, meta.CmdHeartbeat, r)
	return err
}

// AddToken stores a join token.
func (m *Meta) AddToken(ctx context.Context, r meta.AddToken) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdAddToken, r)
}

// RedeemToken admits a node. SQLSTATE 28000 refuses the token.
func (m *Meta) RedeemToken(ctx context.Context, r meta.RedeemToken) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdRedeemToken, r)
}

// CreateJob creates a job, which is in TableReply.Job then.
func (m *Meta) CreateJob(ctx context.Context, r meta.CreateJob) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdCreateJob, r)
}

// ClaimJob begins another epoch of a job.
func (m *Meta) ClaimJob(ctx context.Context, r meta.ClaimJob) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdClaimJob, r)
}

// AdvanceJob takes a job to its next phase.
func (m *Meta) AdvanceJob(ctx context.Context, r meta.AdvanceJob) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdAdvanceJob, r)
}

// EndJob ends a job.
func (m *Meta) EndJob(ctx context.Context, r meta.EndJob) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdEndJob, r)
}

// CancelJob gives a job up.
func (m *Meta) CancelJob(ctx context.Context, r meta.CancelJob) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdCancelJob, r)
}

// MetaSplitTablet splits a tablet where the node that is asked, which must have a
// replica of it, finds the middle of its rows: SplitTablet -> TableReply.
const MetaSplitTablet = "split_tablet"

// SplitTablet begins the split of a tablet and returns its job. SQLSTATE 0A000
// says that the tablet cannot be split.
func (m *Meta) SplitTablet(ctx context.Context, r meta.SplitTablet) (meta.TableReply, error) {
	table := m.Local().TableOf(r.Tablet)
	if table == nil {
		return meta.TableReply{}, sqlstate.New(sqlstate.UndefinedObject, "tablet %d does not exist", r.Tablet)
	}
	if r.At == nil {
		described, _ := table.Tablet(r.Tablet)
		replica, ok := m.host.Tablet(r.Tablet)
		if !ok {
			return meta.TableReply{}, fmt.Errorf("splitting tablet %d: %w", r.Tablet, ErrTabletNotHere)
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
			return meta.TableReply{}, err
		}
	}
	return m.ReshapeTablets(ctx, meta.ReshapeTablets{
		RequestID: r.RequestID, Kind: meta.JobSplit, Tablets: []catalog.TabletID{r.Tablet}, At: r.At, Automatic: r.Automatic, AtUnixMS: r.AtUnixMS,
	})
}

// ReshapeTablets asks for a split or merge.
func (m *Meta) ReshapeTablets(ctx context.Context, r meta.ReshapeTablets) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdReshape, r)
}

// PublishReshape makes the targets of a job tablets of their table.
func (m *Meta) PublishReshape(ctx context.Context, r meta.PublishReshape) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdPublishReshape, r)
}

// MoveReplica starts a move, which goes on by itself, also when nodes restart. Its
// job is in TableReply.Job.
// SQLSTATE 55006 says that something else happens to the tablet, 42704 that a
// node or replica does not exist.
func (m *Meta) MoveReplica(ctx context.Context, r meta.MoveReplica) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdMoveReplica, r)
}

// AdvanceMove takes a move to its next phase.
func (m *Meta) AdvanceMove(ctx context.Context, r meta.AdvanceMove) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdAdvanceMove, r)
}

// AskMove opens a round of vouching.
func (m *Meta) AskMove(ctx context.Context, r meta.AskMove) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdAskMove, r)
}

// VouchMove vouches for a replica.
func (m *Meta) VouchMove(ctx context.Context, r meta.VouchMove) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdVouchMove, r)
}

// AbortMove gives a move up. SQLSTATE 55000 says that it is too late.
func (m *Meta) AbortMove(ctx context.Context, r meta.AbortMove) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdAbortMove, r)
}

// FinishMove forgets a move.
func (m *Meta) FinishMove(ctx context.Context, r meta.FinishMove) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdFinishMove, r)
}

// RepairReplica asks for the replacement of a damaged replica. SQLSTATE XX001
// says that there is no other to rebuild it from, 55006 that another one of the
// tablet is being replaced.
func (m *Meta) RepairReplica(ctx context.Context, r meta.RepairReplica) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdRepairReplica, r)
}

// AskRepair opens a round of vouching.
func (m *Meta) AskRepair(ctx context.Context, r meta.AskRepair) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdAskRepair, r)
}

// VouchRepair vouches for a replica.
func (m *Meta) VouchRepair(ctx context.Context, r meta.VouchRepair) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdVouchRepair, r)
}

// FinishRepair ends a repair.
func (m *Meta) FinishRepair(ctx context.Context, r meta.FinishRepair) (meta.TableReply, error) {
	return m.command(ctx, meta.CmdFinishRepair, r)
}

// MetaCloseCatalog is the command that takes a CloseCatalog and answers a TableReply.
const MetaCloseCatalog = meta.CmdCloseCatalog

// CloseCatalog makes later metadata versions commit above a timestamp. See [meta.CloseCatalog].
type CloseCatalog = meta.CloseCatalog

// HeldLock names a table that a transaction has locked. See [meta.HeldLock].
type HeldLock = meta.HeldLock

// closeCatalog refuses a timestamp that no clock would follow, because changes would wait for it.
func (m *Meta) closeCatalog(ctx context.Context, r CloseCatalog) (meta.TableReply, error) {
	if ahead := TimeOf(r.Until).Sub(TimeOf(m.host.clock.Now())); ahead > hlc.DefaultMaxAhead {
		return meta.TableReply{}, sqlstate.New(sqlstate.InvalidParameter, "the gateway's clock is %s ahead of the worker's", ahead).WithHint("Synchronize the clocks.")
	}
	return m.command(ctx, meta.CmdCloseCatalog, r)
}
