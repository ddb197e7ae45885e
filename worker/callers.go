package worker

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/peer"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/sqlstate"
)

// callerCheck refuses the requests of nodes whose compatibility version does not fit. Clients
// announce no version, so the calls that they may make are not checked.
type callerCheck struct {
	node   Node
	log    *slog.Logger
	logged compat.Peers // by address, so each connection is logged once
}

// fits reports whether a caller's version works with this worker's and with the cluster's.
func (c *callerCheck) fits(version int) bool {
	if version == compat.Version {
		return true
	}
	cluster := c.node.Metadata().Compatibility
	return cluster.WorksWith(version) && cluster.Admit("", version) == nil
}

// admit returns an error for an incompatible caller. action is nil for calls other than DoAction. The reason
// Unavailable makes the caller try other workers.
func (c *callerCheck) admit(ctx context.Context, action *flight.Action) error {
	version := flightproto.CallerVersion(ctx)
	if c.fits(version) {
		return nil
	}
	from, _ := peer.FromContext(ctx) // a caller in this process has the same version
	host, _, _ := net.SplitHostPort(from.Addr.String())
	name := "the gateway, worker or tool that calls from " + host
	registering, registers := registration(action)
	if registers {
		name = fmt.Sprintf("worker %d at %s", registering.ID, registering.RaftAddress)
	}
	err := compat.Refusal(fmt.Sprintf("worker %d", c.node.ID()), map[string]int{name: version})
	final := registers
	cluster := c.node.Metadata().Compatibility
	// A caller between the cluster's version and this worker's needs this release. Admit would advise an earlier one.
	between := cluster.Required <= version && version < compat.Version
	if refusal := cluster.Admit(name, version); refusal != nil && compat.Adjacent(version) && !between {
		err, final = refusal, true
	}
	if c.logged.Add(from.Addr.String(), version) {
		c.log.Error("refusing a caller of an incompatible release", "error", err)
	}
	if final && c.node.MetaStatus().Leader != 0 {
		// The quorum has this worker's version. At this SQLSTATE, the caller logs the error and exits.
		err.Code = sqlstate.ObjectNotInState
		return err
	}
	err.Code = sqlstate.CannotConnectNow
	return flightproto.WithReason(flightproto.Unavailable, err)
}

// registration returns the worker that asks to be registered by an action, if one does.
func registration(action *flight.Action) (metastore.NodeInfo, bool) {
	var request pb.MetaRequest
	var body metastore.RegisterNode
	ok := action.GetType() == flightproto.ActionMeta && flightproto.Decode(action.GetBody(), &request, maxUnverifiedBytes) == nil &&
		request.GetCommand() == membership.CmdRegisterNode && json.Unmarshal(request.GetBody(), &body) == nil
	return body.Node, ok
}
