package worker_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	flightgen "github.com/apache/arrow-go/v18/arrow/flight/gen/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
	"skein/worker"
)

// request is one kind of request to a worker.
type request struct {
	name    string
	method  string // of the Flight service, or PullLocal
	action  string // with DoAction
	subject string // what its envelope has to be for
	// body is the message with an envelope; nil where the envelope is all.
	body func(envelope []byte) proto.Message
}

// everyRequest has at least one request for each method and action of a worker.
func everyRequest(t *testing.T, n *node, b *brief, header *pb.WriteHeader) []request {
	start := func(envelope []byte) *pb.StartRequest {
		r := b.requests(t, n.clock.Now())[n]
		r.Authorization = envelope
		return r
	}
	riding := func(e []byte) proto.Message {
		ticket := b.plan.ticket(b.exchange)
		ticket.Start = start(e)
		return ticket
	}
	step := func(step pb.TransactRequest_Step) func([]byte) proto.Message {
		return func(e []byte) proto.Message {
			return &pb.TransactRequest{Step: step, TransactionId: "txn", TabletId: header.TabletId, CommitTimestamp: 1, PrimaryTabletId: header.TabletId, Authorization: e}
		}
	}
	cancel := func(statement bool) func([]byte) proto.Message {
		return func(e []byte) proto.Message {
			return &pb.CancelRequest{QueryId: b.id, Statement: statement, Authorization: e}
		}
	}
	report := func(running bool) func([]byte) proto.Message {
		return func(e []byte) proto.Message {
			return &pb.ReportRequest{QueryId: b.id, Running: running, Authorization: e}
		}
	}
	all := []request{
		{"start", "DoAction", flightproto.ActionStart, b.id, func(e []byte) proto.Message { return start(e) }},
		{"refill", "DoAction", flightproto.ActionRefill, b.id, func(e []byte) proto.Message {
			return &pb.RefillRequest{QueryId: b.id, Rows: 1, Authorization: e}
		}},
		{"keys", "DoAction", flightproto.ActionKeys, b.id, func(e []byte) proto.Message {
			return &pb.KeysRequest{QueryId: b.id, Authorization: e}
		}},
		{"renewal", "DoAction", flightproto.ActionRenew, b.id, func(e []byte) proto.Message {
			return &pb.RenewRequest{QueryId: b.id, LeaseMillis: 60_000, Authorization: e}
		}},
		{"steal", "DoAction", flightproto.ActionSteal, b.id, func(e []byte) proto.Message {
			return &pb.StealRequest{QueryId: b.id, Share: 1, Authorization: e}
		}},
		{"barrier", "DoAction", flightproto.ActionBarrier, b.id, func(e []byte) proto.Message {
			return &pb.BarrierRequest{QueryId: b.id, Snapshot: 1, Authorization: e}
		}},
		{"barrier with promises", "DoAction", flightproto.ActionBarrier, flightproto.SubjectBarrier, func(e []byte) proto.Message {
			return &pb.BarrierRequest{QueryId: b.id, Snapshot: 1, Node: 2, Process: 1, Authorization: e}
		}},
		{"revocation", "DoAction", flightproto.ActionRevoke, flightproto.SubjectBarrier, func(e []byte) proto.Message {
			return &pb.RevokeRequest{TabletId: 1, Authorization: e}
		}},
		{"progress", "DoAction", flightproto.ActionReport, b.id, report(true)},
		{"ticket", "DoGet", "", b.id, func(e []byte) proto.Message {
			ticket := b.plan.ticket(b.exchange)
			ticket.Authorization = e
			return ticket
		}},
		{"ticket that starts", "DoGet", "", b.id, riding},
		{"pull", "DoExchange", "", b.id, riding},
		{"pull in the process", "PullLocal", "", b.id, riding},
		{"report", "DoAction", flightproto.ActionReport, b.id, report(false)},
		{"cancel", "DoAction", flightproto.ActionCancel, b.id, cancel(false)},
		{"statement's cancel", "DoAction", flightproto.ActionCancel, b.id, cancel(true)},
		{"lock", "DoAction", flightproto.ActionLock, "txn", func(e []byte) proto.Message {
			return &pb.LockRequest{TransactionId: "txn", TableId: header.TableId, Uncommitted: &pb.Uncommitted{TabletId: header.TabletId}, Authorization: e}
		}},
		{"keep", "DoAction", flightproto.ActionKeep, flightproto.SubjectKeep, func(e []byte) proto.Message {
			return &pb.KeepRequest{Open: []string{"txn"}, Authorization: e}
		}},
		{"status", "DoAction", flightproto.ActionStatus, flightproto.SubjectStatus, nil},
		{"status changes", "DoAction", flightproto.ActionStatusChanges, flightproto.SubjectStatus, nil},
		{"maintenance", "DoAction", flightproto.ActionMaintain, flightproto.SubjectMaintain, nil},
		{"a comparison", "DoAction", flightproto.ActionConsistency, flightproto.SubjectConsistency, nil},
		{"a survey", "DoAction", flightproto.ActionSurvey, flightproto.SubjectSurvey, nil},
		{"moved locks", "DoAction", flightproto.ActionMoveLocks, flightproto.SubjectKeep, nil},
		{"unchanged tablets", "DoAction", flightproto.ActionUnchanged, flightproto.SubjectUnchanged, nil},
		{"a backup's mark", "DoAction", flightproto.ActionMarkTablet, flightproto.SubjectMarkTablet, nil},
		{"meta command", "DoAction", flightproto.ActionMeta, flightproto.SubjectMeta, func(e []byte) proto.Message {
			return &pb.MetaRequest{Command: "drop_table", Body: []byte("{}"), Authorization: e}
		}},
		{"write", "DoPut", "", "txn", func(e []byte) proto.Message {
			h := proto.Clone(header).(*pb.WriteHeader)
			h.TransactionId, h.Authorization = "txn", e
			return h
		}},
	}
	for s, name := range pb.TransactRequest_Step_name {
		all = append(all, request{"transaction's " + name, "DoAction", flightproto.ActionTransact, "txn", step(pb.TransactRequest_Step(s))})
	}
	return all
}

// encoded is a request's frame, made without the bounds that senders keep to.
func (r request) encoded(t *testing.T, envelope []byte) []byte {
	t.Helper()
	switch r.action {
	case flightproto.ActionMaintain, flightproto.ActionUnchanged, flightproto.ActionStatusChanges, flightproto.ActionConsistency,
		flightproto.ActionMoveLocks, flightproto.ActionSurvey, flightproto.ActionMarkTablet:
		return fmt.Appendf(nil, `{"authorization": %q}`, base64.StdEncoding.EncodeToString(envelope))
	}
	if r.body == nil {
		return envelope
	}
	raw, err := proto.Marshal(r.body(envelope))
	if err != nil {
		t.Fatal(err)
	}
	content := &pb.RefillResponse{}
	content.ProtoReflect().SetUnknown(raw)
	framed, err := flightproto.Encode(content, flightproto.MaxMessageBytes)
	if err != nil {
		t.Fatal(err)
	}
	return framed
}

// ask sends a request and returns how the worker answers: its error, nil for any
// other answer.
func (r request) ask(t *testing.T, server *worker.Server, conn *grpc.ClientConn, envelope []byte) error {
	t.Helper()
	if r.method == "PullLocal" {
		_, err := server.PullLocal(t.Context(), r.body(envelope).(*pb.Ticket), &recording{})
		return flightproto.FromStatus(flightproto.ToStatus(err))
	}
	body := r.encoded(t, envelope)
	var message proto.Message
	switch r.method {
	case "DoAction":
		message = &flight.Action{Type: r.action, Body: body}
	case "DoGet":
		message = &flight.Ticket{Ticket: body}
	case "DoPut":
		message = &flight.FlightData{FlightDescriptor: &flight.FlightDescriptor{Type: flight.DescriptorCMD, Cmd: body}}
	case "DoExchange":
		message = &flight.FlightData{AppMetadata: body}
	}
	answer := &flight.FlightData{} // of other methods it is not read
	if err := call(t, conn, r.method, message, answer); err != nil || r.method != "DoExchange" {
		return flightproto.FromStatus(err)
	}
	end, failure := &pb.PullEnd{}, status.New(codes.OK, "").Proto()
	if err := flightproto.Decode(answer.GetAppMetadata(), end, flightproto.MaxTicketBytes); err != nil {
		t.Fatalf("the answer to a pull: %v", err)
	}
	if err := proto.Unmarshal(end.GetFailure(), failure); err != nil {
		t.Fatalf("the failure of a pull: %v", err)
	}
	return flightproto.FromStatus(status.ErrorProto(failure))
}

// call sends one message to a method of the Flight service and receives one.
func call(t *testing.T, conn *grpc.ClientConn, method string, message, answer proto.Message) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/"+flightgen.FlightService_ServiceDesc.ServiceName+"/"+method)
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.SendMsg(message); err != nil {
		t.Fatal(err)
	}
	if err := stream.CloseSend(); err != nil {
		t.Fatal(err)
	}
	return stream.RecvMsg(answer)
}

// Every way to a worker's data or to a query asks for an envelope, and refuses
// those that are no good before it does anything.
func TestEveryRequestIsAuthorized(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *worker.Config) { cfg.Authority = authority(1) })
	n := c.nodes[0]
	table := c.createTable("t", nil, 0)
	b := newBrief(t, n, table)
	requests := everyRequest(t, n, b, &pb.WriteHeader{TableId: uint64(table.ID), TabletId: uint64(table.Tablets[0].ID), AutoCommit: true})
	conn, err := grpc.NewClient("passthrough:///"+n.address, grpc.WithTransportCredentials(insecure.NewCredentials()), asNode)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	mustBeComplete(t, conn, requests)

	for _, r := range requests {
		// All that a client gets is the pull of one exchange.
		clients, err := authority(1).Sign(flightproto.Claims{
			User: "ann", Subject: r.subject, Expires: time.Now().Add(time.Hour), Pull: fmt.Sprintf("%d/%d", b.exchange.Producer, b.exchange.ID),
		})
		if err != nil {
			t.Fatal(err)
		}
		for kind, test := range map[string]struct {
			envelope []byte
			says     string
		}{
			"no envelope":  {nil, "carries no authorization"},
			"forged":       {sign(t, authority(2), r.subject, time.Hour), "not signed by this cluster"},
			"expired":      {sign(t, authority(1), r.subject, -time.Hour), "expired"},
			"another's":    {sign(t, authority(1), "another", time.Hour), "is for another"},
			"a client's":   {clients, "is valid for the exchange"},
			"an oversized": {make([]byte, flightproto.MaxAuthorizationBytes+1), fmt.Sprintf("the limit is %d", flightproto.MaxAuthorizationBytes)},
		} {
			if err := r.ask(t, n.server, conn, test.envelope); err == nil || !strings.Contains(err.Error(), test.says) {
				t.Errorf("%s with %s: %v, want one that says %q", r.name, kind, err, test.says)
			}
		}
	}
	n.mu.Lock()
	proposed, pinned := len(n.proposed), n.pinned.Load()
	n.mu.Unlock()
	left, err := n.conn.Status(t.Context(), sign(t, authority(1), flightproto.SubjectStatus, time.Hour))
	if err != nil || left.Fragments != 0 || proposed != 0 || pinned != 0 {
		t.Fatalf("refused requests left %d proposals, %d snapshots and %+v (%v)", proposed, pinned, left, err)
	}

	for _, r := range requests {
		code := sqlstate.CodeOf(r.ask(t, n.server, conn, sign(t, authority(1), r.subject, time.Hour)))
		if code == sqlstate.InvalidAuthorization || code == sqlstate.InsufficientPrivilege {
			t.Errorf("%s with a good envelope: %s", r.name, code)
		}
	}
}

// Of a request that would take much memory the envelope is looked at before the rest.
func TestLargeRequestsAreVouchedForFirst(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *worker.Config) { cfg.Authority = authority(1) })
	conn, err := grpc.NewClient("passthrough:///"+c.nodes[0].address, grpc.WithTransportCredentials(insecure.NewCredentials()), asNode)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	large := request{method: "DoAction", action: flightproto.ActionStart, body: func(envelope []byte) proto.Message {
		r := &pb.StartRequest{Authorization: envelope}
		r.ProtoReflect().SetUnknown(bytes.Repeat(protowire.AppendVarint(protowire.AppendTag(nil, 999, protowire.VarintType), 1), 50_000))
		return r
	}}
	ofClient, err := authority(1).Sign(flightproto.Claims{Subject: "query", User: "u", Pull: "1/2", Expires: time.Now().Add(time.Hour)})
	if err != nil {
		t.Fatal(err)
	}
	for says, envelope := range map[string][]byte{
		`good for the exchange "1/2" alone`: ofClient,
		"carries no authorization":          nil,
		"not signed by this":                sign(t, authority(2), "query", time.Hour),
		"unknown field 999":                 sign(t, authority(1), "query", time.Hour),
	} {
		if err := large.ask(t, c.nodes[0].server, conn, envelope); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v, want one that says %q", err, says)
		}
	}
}

// mustBeComplete fails if a worker serves what none of the requests is for. Everybody
// may list its actions, and shake hands, which comes to nothing.
func mustBeComplete(t *testing.T, conn *grpc.ClientConn, requests []request) {
	t.Helper()
	service := flightgen.FlightService_ServiceDesc
	var methods []string
	for _, m := range service.Methods {
		methods = append(methods, m.MethodName)
	}
	for _, s := range service.Streams {
		methods = append(methods, s.StreamName)
	}
	for _, method := range methods {
		if method == "ListActions" || method == "Handshake" || slices.ContainsFunc(requests, func(r request) bool { return r.method == method }) {
			continue
		}
		if err := call(t, conn, method, &flight.Empty{}, &flight.Empty{}); status.Code(err) != codes.Unimplemented {
			t.Errorf("a worker serves %s, which no request here is for: %v", method, err)
		}
	}
	list, err := flight.NewClientFromConn(conn, nil).ListActions(t.Context(), &flight.Empty{})
	if err != nil {
		t.Fatal(err)
	}
	for actions := 0; ; actions++ {
		action, err := list.Recv()
		if err != nil {
			if actions == 0 {
				t.Fatalf("a worker has no actions: %v", err)
			}
			return
		}
		if !slices.ContainsFunc(requests, func(r request) bool { return r.action == action.GetType() }) {
			t.Errorf("a worker has the action %s, which no request here is for", action.GetType())
		}
	}
}
