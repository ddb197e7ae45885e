package app

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/cli/config"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/sqlstate"
)

// errKnownNode refuses to found a cluster in which this node is already registered.
var errKnownNode = errors.New("the cluster knows this node, whose data directory is empty")

// founderPollInterval is the time between requests to the other founders.
const founderPollInterval = 50 * time.Millisecond

// awaitFounder blocks a founder with an empty directory until another founder reports that it has no record of this
// node, which shows that the cluster is new. If there is a record, this node has lost data that it acknowledged, and
// the result is errKnownNode. Meanwhile the worker answers the same request for the other founders, which may be
// waiting too.
func awaitFounder(ctx context.Context, c config.Worker, logger *slog.Logger) error {
	a, err := newAsker(c.NodeTLS, c.NodeID, c.ClusterSecret, logger)
	if err != nil {
		return err
	}
	var others []string
	for _, m := range c.Members {
		if m.ID != c.NodeID {
			others = append(others, m.Flight)
		}
	}
	if len(others) == 0 {
		return nil
	}
	stop, err := (&bootstrapServer{command: metastore.CallSnapshot, answer: &metastore.MetaSnapshot{}}).serve(c.Flight, a.tls)
	if err != nil {
		return err
	}
	defer stop()
	pace := time.NewTicker(founderPollInterval)
	defer pace.Stop()
	for began, told := time.Now(), false; ; {
		if heard, err := a.askFounders(ctx, c, others); heard || err != nil {
			return err
		}
		if !told && time.Since(began) > requestTimeout {
			told = true
			logger.Warn("the data directory is empty: waiting for another member, to know whether the cluster is new", "members", others)
		}
		select {
		case <-pace.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// askFounders queries the other founders concurrently, and reports whether any answered. It fails if one has a record
// of this worker.
func (a *metaClient) askFounders(ctx context.Context, c config.Worker, others []string) (heard bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout/2)
	defer cancel()
	type answer struct{ heard, known bool }
	answers := make(chan answer, len(others))
	for _, address := range others {
		go func() { // ends with ctx
			var snapshot metastore.MetaSnapshot
			err := a.ask(ctx, address, metastore.CallSnapshot, metastore.RequestWithoutTables(), &snapshot)
			_, known := snapshot.Node(catalog.NodeID(c.NodeID))
			answers <- answer{err == nil, err == nil && known}
		}()
	}
	for range others {
		is := <-answers
		heard = heard || is.heard
		if is.known {
			return true, fmt.Errorf("%w: node %d of cluster %q; remove it, then join this machine under another id (skein admin cluster token and join)",
				errKnownNode, c.NodeID, cmp.Or(c.Cluster, config.DefaultCluster))
		}
	}
	return heard, nil
}

// bootstrapServer answers requests to a worker that has no metadata yet.
type bootstrapServer struct {
	flight.BaseFlightServer
	command string // the only command that it serves
	answer  any
}

func (n *bootstrapServer) serve(address string, t *nodeTLS) (stop func(), err error) {
	l, err := listen("flight", address)
	if err != nil {
		return nil, err
	}
	none := func(catalog.NodeID) bool { return false }
	server := grpc.NewServer(append(flightproto.ServerOptions(), t.serverOptions(none)...)...)
	flight.RegisterFlightServiceServer(server, n)
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = server.Serve(l) // until stop
	}()
	return func() {
		server.Stop()
		<-served
	}, nil
}

// DoAction answers the server's only command.
func (n *bootstrapServer) DoAction(action *flight.Action, stream flight.FlightService_DoActionServer) error {
	request := &pb.MetaRequest{}
	if action.GetType() != flightproto.ActionMeta || flightproto.Decode(action.GetBody(), request, flightproto.MaxMessageBytes) != nil ||
		request.GetCommand() != n.command || readsQuorum(request) {
		return bootstrapping()
	}
	body, err := json.Marshal(n.answer)
	if err != nil {
		return err
	}
	encoded, err := flightproto.Encode(&pb.MetaResponse{Body: body}, flightproto.MaxMessageBytes)
	if err != nil {
		return err
	}
	return stream.Send(&flight.Result{Body: encoded})
}

// readsQuorum reports whether a request asks for the metadata that a quorum has committed. An empty answer to it would
// tell a gateway that the cluster has lost its metadata.
func readsQuorum(request *pb.MetaRequest) bool {
	var r metastore.SnapshotRequest
	return request.GetCommand() == metastore.CallSnapshot && (json.Unmarshal(request.GetBody(), &r) != nil || !r.Stale)
}

func bootstrapping() error {
	return flightproto.ToStatus(flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.CannotConnectNow, "worker is bootstrapping").WithHint("Retry in a moment.")))
}

// DoGet fails, so that a gateway that expects a former node at this address tries other workers.
func (*bootstrapServer) DoGet(*flight.Ticket, flight.FlightService_DoGetServer) error {
	return bootstrapping()
}

// DoPut is like DoGet.
func (*bootstrapServer) DoPut(flight.FlightService_DoPutServer) error { return bootstrapping() }

// DoExchange is like DoGet.
func (*bootstrapServer) DoExchange(flight.FlightService_DoExchangeServer) error {
	return bootstrapping()
}

// registerFounder sends the registration of a worker that has neither a secret nor a signing key. A founder that first starts after
// repair_after has lost its seat in the meta group, so it gets no keys until it is registered. It signs with those of the peer.
func registerFounder(ctx context.Context, t *nodeTLS, own *flightproto.Authority, address string, id catalog.NodeID, body []byte) ([]byte, error) {
	var snapshot metastore.MetaSnapshot
	peer := metaClient{tls: t, authority: own}
	if err := peer.ask(ctx, address, metastore.CallSnapshot, metastore.RequestWithoutTables(), &snapshot); err != nil {
		return nil, err
	}
	if _, registered := snapshot.Node(id); registered {
		return nil, fmt.Errorf("node %d is registered, and waits for the metadata", id)
	}
	return askMeta(ctx, t, flightproto.NewAuthority(func() []catalog.SigningKey { return snapshot.Keys }, "", own.Now), address, membership.CmdRegisterNode, body)
}
