package gatewaytest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/parallel"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/planner"
	"skein/sqlstate"
)

// Worker is a fake worker. A test sets its hooks before it sends requests.
type Worker struct {
	flight.BaseFlightServer
	all *Cluster
	// ID is the node id.
	ID catalog.NodeID
	// Address is the Flight address.
	Address string
	server  *grpc.Server

	status atomic.Pointer[func(ctx context.Context) error]
	// OnStart may delay or fail a start request.
	OnStart func(ctx context.Context, r *pb.StartRequest) error
	// OnTransact answers transaction steps.
	OnTransact func(*pb.TransactRequest) (*pb.TransactResponse, error)
	// OnLock answers requests for locks.
	OnLock func(*pb.LockRequest) (*pb.LockResponse, error)
	// OnKeep receives the heartbeats and the ends of transactions.
	OnKeep func(*pb.KeepRequest)
	// OnWaits returns the wait-for edges for the reply to a heartbeat.
	OnWaits func() []*pb.KeepResponse_Wait
	// OnMeta may fail any meta command.
	OnMeta func(command string) error
	// OnPreview answers a transaction's changes of the catalog.
	OnPreview func([]metastore.CatalogChange) (*metastore.Preview, error)
	// OnDrop receives the id of a table to drop.
	OnDrop func(catalog.TableID)
	// OnUpload receives the rows of an upload.
	OnUpload func(*pb.WriteHeader, []flightproto.RoutedBatch)
	// OnPublish may fail the publication of a table.
	OnPublish func() error
	// OnCommit answers the commit of a transaction that changes the catalog.
	OnCommit func(metastore.CommitTransaction) (metastore.TableReply, error)
	// OnGet may fail a stream, of which it gets the first tablet. If cut is above 0, the stream fails after that many
	// rows.
	OnGet func(tablet catalog.TabletID, query string) (cut int, err error)
	// Column, if set, replaces the name of the column that the worker sends.
	Column string
	// OnReport may edit the status that the worker reports. Set it before a client connects.
	OnReport func(*flightproto.WorkerStatus)
	// AllClaimed ends each stream with flightproto.ClaimedTrailer.
	AllClaimed bool
	// OnCancel may fail a cancel request.
	OnCancel func(query string) error

	// StatusRequests counts the status requests.
	StatusRequests atomic.Int32
	// TransactCalls counts the calls with steps of transactions.
	TransactCalls atomic.Int32
	// Pings counts the answered pings.
	Pings atomic.Int32

	mu        sync.Mutex
	started   []*pb.StartRequest
	pulled    []*pb.Ticket
	cancelled []string
	delivered map[string]int    // fragments read to their end, by query
	plans     map[string][]byte // by digest
}

// DoAction implements the worker's actions.
func (w *Worker) DoAction(a *flight.Action, stream flight.FlightService_DoActionServer) error {
	body, err := w.act(stream.Context(), a)
	if err != nil {
		return flightproto.ToStatus(err)
	}
	return stream.Send(&flight.Result{Body: body})
}

// BeforeStatus makes the worker call f before it reports its status or answers a ping.
func (w *Worker) BeforeStatus(f func(ctx context.Context) error) { w.status.Store(&f) }

func (w *Worker) beforeAnswer(ctx context.Context) error {
	if first := w.status.Load(); first != nil {
		return (*first)(ctx)
	}
	return nil
}

func (w *Worker) act(ctx context.Context, a *flight.Action) ([]byte, error) {
	decode := func(m proto.Message) error { return flightproto.Decode(a.GetBody(), m, flightproto.MaxMessageBytes) }
	encode := func(m proto.Message) ([]byte, error) { return flightproto.Encode(m, flightproto.MaxMessageBytes) }
	switch a.GetType() {
	case flightproto.ActionStatusChanges:
		w.StatusRequests.Add(1)
		if err := w.beforeAnswer(ctx); err != nil {
			return nil, err
		}
		return json.Marshal(flightproto.StatusChanges{Worker: *w.report(), Whole: true})
	case flightproto.ActionMeta:
		request := &pb.MetaRequest{}
		if err := decode(request); err != nil {
			return nil, err
		}
		reply, err := w.meta(ctx, request)
		if err != nil {
			return nil, err
		}
		return encode(&pb.MetaResponse{Body: reply, WallMicros: time.Now().UnixMicro()})
	case flightproto.ActionStart:
		request := &pb.StartRequest{}
		if err := decode(request); err != nil {
			return nil, err
		}
		if err := w.register(ctx, request); err != nil {
			return nil, err
		}
		return encode(&pb.StartResponse{})
	case flightproto.ActionCancel:
		request := &pb.CancelRequest{}
		if err := decode(request); err != nil {
			return nil, err
		}
		if w.OnCancel != nil {
			if err := w.OnCancel(request.GetQueryId()); err != nil {
				return nil, err
			}
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.cancelled = append(w.cancelled, request.GetQueryId())
		return encode(&pb.CancelResponse{})
	case flightproto.ActionTransact:
		request := &pb.TransactRequest{}
		if err := decode(request); err != nil {
			return nil, err
		}
		response, err := w.transact(request)
		if err != nil {
			return nil, err
		}
		return encode(response)
	case flightproto.ActionLock:
		request := &pb.LockRequest{}
		if err := decode(request); err != nil {
			return nil, err
		}
		response, err := w.OnLock(request)
		if err != nil {
			return nil, err
		}
		return encode(response)
	case flightproto.ActionKeep:
		request := &pb.KeepRequest{}
		if err := decode(request); err != nil {
			return nil, err
		}
		if w.OnKeep != nil {
			w.OnKeep(request)
		}
		response := &pb.KeepResponse{}
		if w.OnWaits != nil {
			response.Waits = w.OnWaits()
		}
		return encode(response)
	}
	return nil, fmt.Errorf("a fake has no action %s", a.GetType())
}

// transact passes a request, or each step of a batch, to OnTransact.
func (w *Worker) transact(request *pb.TransactRequest) (*pb.TransactResponse, error) {
	w.TransactCalls.Add(1)
	if request.GetStep() != pb.TransactRequest_BATCH {
		return w.OnTransact(request)
	}
	steps := request.GetSteps()
	all := &pb.TransactResponse{Steps: make([]*pb.TransactResponse, len(steps))}
	return all, parallel.Each(len(steps), len(steps), func(i int) (err error) {
		steps[i].TransactionId = request.GetTransactionId()
		all.Steps[i], err = w.OnTransact(steps[i])
		if err != nil {
			all.Steps[i], err = flightproto.FailedStep(err)
		}
		return err
	})
}

// report returns a worker's status. The worker leads the tablets whose first replica it has.
func (w *Worker) report() *flightproto.WorkerStatus {
	status := &flightproto.WorkerStatus{Node: w.ID}
	for _, table := range w.all.Metadata.Load().Tables {
		for _, tablet := range table.Tablets {
			if tablet.Replicas[0].Node == w.ID {
				status.Tablets = append(status.Tablets, flightproto.TabletStatus{Tablet: tablet.ID, Table: table.ID, Leader: w.ID, Applied: 1, Rows: TabletRows})
			}
		}
	}
	if w.OnReport != nil {
		w.OnReport(status)
	}
	return status
}

func (w *Worker) meta(ctx context.Context, request *pb.MetaRequest) ([]byte, error) {
	if w.OnMeta != nil {
		if err := w.OnMeta(request.GetCommand()); err != nil {
			return nil, err
		}
	}
	switch request.GetCommand() {
	case metastore.CallSnapshot:
		var r metastore.SnapshotRequest
		if err := json.Unmarshal(request.GetBody(), &r); err != nil {
			return nil, err
		}
		if !r.Stale {
			w.all.QuorumReads.Add(1)
		}
		return json.Marshal(w.all.Metadata.Load())
	case metastore.CallVersion:
		if err := w.beforeAnswer(ctx); err != nil {
			return nil, err
		}
		w.Pings.Add(1)
		return json.Marshal(metastore.WatchReply{Version: w.all.Metadata.Load().Version})
	case metastore.CallWatch:
		<-ctx.Done() // nothing is ever announced
		return nil, ctx.Err()
	case membership.CmdAnnounceGateway:
		return json.Marshal(metastore.TableReply{})
	case metastore.CmdCloseCatalog:
		if w.all.NoQuorum.Load() {
			return nil, sqlstate.New(sqlstate.ConnectionFailure, "the fake meta group has no quorum")
		}
		return json.Marshal(metastore.TableReply{Version: w.all.Metadata.Load().Version})
	case metastore.CmdCommitTransaction:
		var r metastore.CommitTransaction
		if err := json.Unmarshal(request.GetBody(), &r); err != nil {
			return nil, err
		}
		reply, err := w.OnCommit(r)
		if err != nil {
			return nil, err
		}
		return json.Marshal(reply)
	case metastore.CmdPreviewChanges, metastore.CallExtendDraft: // The reply names no step, so each request has all changes.
		var r metastore.PreviewChanges
		if err := json.Unmarshal(request.GetBody(), &r); err != nil {
			return nil, err
		}
		preview, err := w.OnPreview(r.Changes)
		if err != nil {
			return nil, err
		}
		return json.Marshal(metastore.TableReply{Preview: preview})
	case metastore.CmdDropTable:
		var r metastore.DropTable
		if err := json.Unmarshal(request.GetBody(), &r); err != nil {
			return nil, err
		}
		w.OnDrop(r.ID)
		return json.Marshal(metastore.TableReply{Version: w.all.Metadata.Load().Version})
	case metastore.CmdPublishTable:
		if err := w.OnPublish(); err != nil {
			return nil, err
		}
		return json.Marshal(metastore.TableReply{Version: w.all.Metadata.Load().Version})
	}
	return nil, fmt.Errorf("a fake has no meta command %s", request.GetCommand())
}

func (w *Worker) register(ctx context.Context, r *pb.StartRequest) error {
	if w.OnStart != nil {
		if err := w.OnStart(ctx, r); err != nil {
			return err
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if digest := string(r.GetPlanDigest()); digest != "" {
		if len(r.GetPlan()) > 0 {
			w.plans[digest] = r.GetPlan()
		}
		program := &pb.Program{}
		if err := proto.Unmarshal(w.plans[digest], program); err != nil {
			return err
		}
		r.Fragments, r.Exchanges = program.GetFragments(), program.GetExchanges()
	}
	w.started = append(w.started, r)
	return nil
}

// DoGet sends the ids in the ranges that the fragment scans.
func (w *Worker) DoGet(t *flight.Ticket, stream flight.FlightService_DoGetServer) error {
	ticket := &pb.Ticket{}
	if err := flightproto.Decode(t.GetTicket(), ticket, flightproto.MaxTicketBytes); err != nil {
		return flightproto.ToStatus(err)
	}
	return flightproto.ToStatus(w.deliver(ticket, stream))
}

func (w *Worker) deliver(ticket *pb.Ticket, stream flight.FlightService_DoGetServer) error {
	w.mu.Lock()
	w.pulled = append(w.pulled, ticket)
	w.mu.Unlock()
	ranges := w.ranges(ticket)
	if ranges == nil {
		return flightproto.WithReason(flightproto.NotStarted, fmt.Errorf("fragment %d of %s is not started", ticket.GetFragment(), ticket.GetQueryId()))
	}
	cut := 0
	if w.OnGet != nil {
		var err error
		if cut, err = w.OnGet(ranges[0].Tablet, ticket.GetQueryId()); err != nil && cut == 0 {
			return err
		}
	}
	schema := arrow.NewSchema([]arrow.Field{{Name: cmp.Or(w.Column, "id"), Type: catalog.BigInt}}, nil)
	out := flightproto.NewBatchWriter(stream, flightproto.PhysicalSchema(schema), nil)
	b, err := columnar.NewBuilder(catalog.BigInt)
	if err != nil {
		return err
	}
	for _, r := range ranges {
		for i := r.FirstRow; i < min(cmp.Or(r.EndRow, TabletRows), TabletRows); i++ {
			columnar.AppendFixed(b, int64(r.Tablet)*TabletRows+int64(i))
		}
	}
	v := b.Finish()
	if cut > 0 {
		v = v.Slice(0, cut)
	}
	if err := out.Write(&columnar.Batch{Cols: []*columnar.Vector{v}, Len: v.Len}); err != nil {
		return err
	}
	if err := out.Close(); err != nil {
		return err
	}
	if cut > 0 {
		return ErrWorkerLost
	}
	stream.SetTrailer(out.Trailer())
	if w.AllClaimed {
		stream.SetTrailer(flightproto.ClaimedTrailer())
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delivered[ticket.GetQueryId()]++
	return nil
}

// ranges are what the fragment of a ticket scans, or nil if it is not started.
func (w *Worker) ranges(ticket *pb.Ticket) []planner.TabletRange {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.started {
		for _, f := range r.GetFragments() {
			if r.GetQueryId() == ticket.GetQueryId() && f.GetId() == ticket.GetFragment() {
				return Ranges(f)
			}
		}
	}
	return nil
}

// Ranges returns what a fragment that begins with a scan reads.
func Ranges(f *pb.Fragment) []planner.TabletRange {
	scan := planner.TabletScan{Tablet: catalog.TabletID(f.GetTabletId()), Ranges: flightproto.DecodeRanges(f.GetOperators()[0].GetTabletScan().GetRanges())}
	return scan.Reads()
}

// ErrWorkerLost is the error of an unreachable worker.
var ErrWorkerLost = flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "the worker went away"))

// Cancelled reports whether the worker was told to cancel a query.
func (w *Worker) Cancelled(query string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Contains(w.cancelled, query)
}

// Pulled returns the tickets that the worker has received.
func (w *Worker) Pulled() []*pb.Ticket {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.pulled)
}

// ForgetStarts clears the record of start requests.
func (w *Worker) ForgetStarts() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.started = nil
}
