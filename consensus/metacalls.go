package consensus

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"skein/internal/base/compat"
	"skein/internal/base/strictjson"
	"skein/internal/metastore"
	"skein/internal/metastore/advisory"
	"skein/internal/metastore/machine"
	"skein/internal/metastore/membership"
	"skein/internal/metastore/sessionrecord"
	"skein/internal/metastore/sweepstate"
	"skein/internal/proto/archiveproto"
	"skein/internal/proto/vitals"
	"skein/sqlstate"
)

// Handle serves one command or read by its wire name, JSON in and JSON out.
// A command needs a case here only if this node does more than replicate it.
func (m *Meta) Handle(ctx context.Context, command string, body []byte) ([]byte, error) {
	if err := m.forming.admit(m.Local(), command); err != nil {
		return nil, err
	}
	if m.relocating.Load() && command != membership.CmdRegisterNode {
		return nil, errRelocating
	}
	if !ignoresPositions(command) {
		defer m.blocks.suspend(ctx)()
	}
	switch command {
	case MetaAllocateValues:
		return handle(ctx, command, body, m.blocks.allocate)
	case metastore.CmdCreateTable:
		return handle(ctx, command, body, m.CreateTable)
	case metastore.CmdAlterTable:
		return handle(ctx, command, body, m.AlterTable)
	case metastore.CallExtendDraft:
		return handle(ctx, command, body, func(ctx context.Context, r metastore.ExtendDraft) (metastore.DraftReply, error) {
			return m.extendDraft(ctx, r, len(body))
		})
	case metastore.CmdCommitTransaction:
		return handle(ctx, command, body, func(ctx context.Context, r metastore.CommitTransaction) (metastore.TableReply, error) {
			if err := checkPacked(r.Packed); err != nil {
				return metastore.TableReply{}, err
			}
			return m.command(ctx, r)
		})
	case advisory.CmdOpen:
		return handle(ctx, command, body, advisoryLocks{m}.open)
	case advisory.CmdUpdate:
		return handle(ctx, command, body, advisoryLocks{m}.update)
	case advisory.CallAwait:
		return handle(ctx, command, body, advisoryLocks{m}.await)
	case advisory.CallList:
		return handle(ctx, command, body, advisoryLocks{m}.list)
	case sessionrecord.CmdPut:
		return handle(ctx, command, body, sessionRecords{m}.put)
	case sessionrecord.CallGet:
		return handle(ctx, command, body, sessionRecords{m}.get)
	case metastore.CmdPollChain:
		return handle(ctx, command, body, func(ctx context.Context, r metastore.PollChain) (*archiveproto.Reply, error) {
			return pollChain(ctx, m, r)
		})
	case sweepstate.CallResume, sweepstate.CallPin, sweepstate.CallUnpin:
		return m.handleSweepCall(ctx, command, body)
	case metastore.CmdEndChain:
		if err := checkGate(ctx, compat.Archiving, m.Local(), m.Snapshot); err != nil {
			return nil, err
		}
	case metastore.CmdMarkBackup:
		return handle(ctx, command, body, func(ctx context.Context, r metastore.MarkBackup) (metastore.TableReply, error) {
			if err := cmp.Or(r.Check(), checkGate(ctx, compat.RowOrigins, m.Local(), m.Snapshot)); err != nil {
				return metastore.TableReply{}, err
			}
			return m.command(ctx, r)
		})
	case membership.CmdAnnounceGateway:
		if !m.host.hasClusterTime() { // The record would look expired.
			return nil, sqlstate.New(sqlstate.CannotConnectNow, "this worker does not know the cluster's time yet")
		}
	case metastore.CmdCloseCatalog:
		return handle(ctx, command, body, m.closeCatalog)
	case membership.CmdRegisterNode:
		return handle(ctx, command, body, func(ctx context.Context, r metastore.RegisterNode) (metastore.TableReply, error) {
			if err := m.checkAddressChange(ctx, r.Node); err != nil {
				return metastore.TableReply{}, err
			}
			return m.RegisterNode(ctx, r)
		})
	case MetaNewToken:
		return handle(ctx, command, body, m.NewToken)
	case MetaJoin:
		return handle(ctx, command, body, m.Join)
	case membership.CmdEnrollNode:
		return handle(ctx, command, body, m.enroll)
	case membership.CmdScaleSet:
		return handle(ctx, command, body, m.scale)
	case metastore.CallSplitTablet:
		return handle(ctx, command, body, m.SplitTablet)
	case metastore.CallTransferLeader:
		return handle(ctx, command, body, m.transferLeader)
	case metastore.CallAwaitLeaders:
		return handle(ctx, command, body, m.host.awaitLeaders)
	case metastore.CallSnapshot:
		return handle(ctx, command, body, func(ctx context.Context, r metastore.SnapshotRequest) (*metastore.SnapshotReply, error) {
			if !r.Stale {
				if _, err := m.Snapshot(ctx); err != nil {
					return nil, err
				}
			}
			return metastore.ReplyTo(r, m.Local()), nil
		})
	case metastore.CallVersion:
		return handle(ctx, command, body, func(ctx context.Context, r versionRequest) (_ versionReply, err error) {
			if r.Delta { // A gateway in this process is about to take the changes from the snapshot, with the sequences' positions.
				defer m.blocks.suspend(ctx)()
			}
			if !r.Stale {
				_, err = m.Snapshot(ctx)
			}
			return versionReply{metastore.WatchReply{Version: m.Local().Version}, m.host.vitals.answer(r.Gateway)}, err
		})
	case metastore.CallWatch:
		return handle(ctx, command, body, func(ctx context.Context, r metastore.WatchRequest) (metastore.WatchReply, error) {
			v, err := m.Watch(ctx, r.After, time.Duration(r.WaitMillis)*time.Millisecond)
			return metastore.WatchReply{Version: v}, err
		})
	}
	request, ok := machine.NewRemoteRequest(command)
	if !ok {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "unknown meta command %q", command)
	}
	return serveJSON(command, body, request, func() (any, error) { return m.command(ctx, request.(metastore.Request)) })
}

// versionRequest is the body of metastore.CallVersion. It accepts a vitals.GatewayPing.
type versionRequest struct {
	metastore.SnapshotRequest
	Gateway *vitals.GatewayClock `json:"gateway,omitempty"`
}

// versionReply answers metastore.CallVersion, which is also the ping of gateways and workers.
type versionReply struct {
	metastore.WatchReply
	vitals.PingReply
}

// checkPacked keeps compressed changes out of the log unless every replica can decode them. One that cannot would stop.
func checkPacked(packed []byte) error {
	if packed == nil {
		return nil
	}
	if _, _, err := metastore.UnpackChanges(nil, packed); err != nil {
		return sqlstate.New(sqlstate.ProtocolViolation, "malformed changes of a transaction: %v", err)
	}
	return nil
}

// checkGate refuses a request behind a gate while a replica may run an earlier release. The local
// metadata may lag the gateway's, so only the latest can refuse.
func checkGate(ctx context.Context, gate compat.Gate, local *metastore.MetaSnapshot, latest func(context.Context) (*metastore.MetaSnapshot, error)) error {
	if local.Compatibility.Open(gate) {
		return nil
	}
	s, err := latest(ctx)
	if err != nil || s.Compatibility.Required >= int(gate) {
		return err
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "this request is not available until the cluster's upgrade is finalized").
		WithHint("Run skein admin upgrade finalize.")
}

func handle[Q, A any](ctx context.Context, command string, body []byte, serve func(context.Context, Q) (A, error)) ([]byte, error) {
	var request Q
	return serveJSON(command, body, &request, func() (any, error) { return serve(ctx, request) })
}

// serveJSON decodes body into request, calls serve and encodes its reply.
func serveJSON(command string, body []byte, request any, serve func() (any, error)) ([]byte, error) {
	if err := strictjson.Unmarshal(body, request); err != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "malformed body of meta command %q: %w", command, err)
	}
	answer, err := serve()
	if err != nil {
		return nil, err
	}
	encoded, err := json.Marshal(answer)
	if err != nil {
		return nil, fmt.Errorf("encoding the answer to meta command %s: %w", command, err)
	}
	return encoded, nil
}
