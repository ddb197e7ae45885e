package worker

import (
	"context"
	"time"

	"skein/catalog"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/cpusched"
	"skein/internal/base/fairshare"
	"skein/internal/base/fingerprint"
	"skein/internal/base/usage"
	"skein/internal/exec/mem"
	"skein/planner"
	"skein/sqlstate"
)

// start registers the fragments of a request and pins what they will read.
func (s *fragmentService) start(ctx context.Context, request *pb.StartRequest) (*pb.StartResponse, error) {
	q, fragments, err := s.register(ctx, request)
	if err != nil {
		return nil, err
	}
	s.pinEarly(q, fragments)
	return &pb.StartResponse{Clock: s.node.Clock().Now()}, nil
}

// register registers the fragments of a request.
func (s *fragmentService) register(ctx context.Context, request *pb.StartRequest) (*query, []*fragment, error) {
	if request.GetQueryId() == "" || len(request.GetFragments()) == 0 && len(request.GetPlanDigest()) == 0 {
		return nil, nil, sqlstate.New(sqlstate.ProtocolViolation, "a start needs a query id and fragments")
	}
	claims, err := s.auth.claims(ctx, request.GetQueryId(), request.GetAuthorization())
	if err != nil {
		return nil, nil, err
	}
	s.readCount.Add(1)
	if write := request.GetWrite(); write != nil {
		if _, err := s.auth.authorizeWrite(ctx, write); err != nil {
			return nil, nil, err
		}
	}
	if err := s.observe(request.GetSnapshot()); err != nil {
		return nil, nil, err
	}
	if err := s.replicas.awaitMetadata(ctx, request.GetMetadataVersion()); err != nil {
		return nil, nil, err
	}
	fragments, err := s.fragments(request)
	if err != nil {
		return nil, nil, err
	}
	var used flightproto.Coverage
	for _, f := range fragments {
		used.Add(f.plan)
	}
	if err := claims.Covers(used); err != nil {
		return nil, nil, err
	}
	if err := checkAddedTablets(fragments, request.GetMetadataVersion()); err != nil {
		return nil, nil, err
	}
	q := s.newQuery(request, userOf(claims, request.GetCpuWeight()))
	registered, err := s.registry.add(q, fragments, s.now().Add(s.lease(request)))
	if err != nil || registered != q {
		q.cancel(errQueryOver)
	}
	if err != nil {
		return nil, nil, err
	}
	s.log.DebugContext(ctx, "fragments started", "query_id", q.id, "fragments", len(fragments), "snapshot", q.snapshot)
	return registered, fragments, nil
}

// checkAddedTablets refuses a plan that is older than a tablet of a table that
// it scans. Such a plan would miss rows. Gateways write to an added tablet only
// after this worker has reported metadata that makes this check fail.
func checkAddedTablets(fragments []*fragment, planned uint64) error {
	for _, f := range fragments {
		for _, op := range f.plan.Operators {
			if scan, ok := op.(*planner.TabletScan); ok && scan.Table.Layout > planned && scan.Table.LastAdded() > planned {
				return flightproto.WithReason(flightproto.StaleMetadata,
					sqlstate.New(sqlstate.SerializationFailure, "tablets were added to table %s after the statement was planned", scan.Table.QualifiedName()).
						WithHint("Run the statement again."))
			}
		}
	}
	return nil
}

// copiesSources reports whether a query feeds a change that is unlikely to read its sources again. The query of a temporary
// table is rather a step of an analysis, which comes back to them.
func (s *fragmentService) copiesSources(request *pb.StartRequest) bool {
	write := request.GetWrite()
	if write == nil {
		return request.GetForChange()
	}
	table, known := s.node.Metadata().Table(catalog.TableID(write.GetTableId()))
	return !known || table.Temporary == nil
}

func (s *fragmentService) newQuery(request *pb.StartRequest, user fairshare.User) *query {
	task := s.cpu.NewTask(cpusched.Priority{User: user, Background: request.GetBackground()})
	meter := &usage.Meter{Limits: usage.Limits{Scan: int64(request.GetScanBytes()), Fetch: int64(request.GetFetchBytes())}}
	ctx, cancel := context.WithCancelCause(meter.Attach(task.Attach(s.ctx)))
	limit := s.cfg.queryMemoryBytes
	if asked := int64(request.GetMemoryBytes()); asked > 0 && asked < limit {
		limit = asked
	}
	userBudget := mem.ForUser(s.budget, user, int64(request.GetUserMemoryBytes()))
	return &query{
		id:              request.GetQueryId(),
		user:            user,
		snapshot:        request.GetSnapshot(),
		metadataVersion: request.GetMetadataVersion(),
		budget:          mem.LimitSpill(exec.NewBudget("query", limit, userBudget).Until(ctx), int64(request.GetSpillBytes())),
		authorization:   request.GetAuthorization(),
		write:           request.GetWrite(),
		copiesSources:   s.copiesSources(request),
		uncommitted:     request.GetUncommitted(),
		sought:          request.GetSought(),
		usesCache:       request.GetQueryCache(),
		measured:        request.GetMeasure(),
		timed:           request.GetMeasureTime(),
		reportsPaths:    request.GetMeasurePaths(),
		reportsBuffers:  request.GetMeasureBuffers(),
		task:            task,
		meter:           meter,
		pins:            newPins(),
		ctx:             ctx,
		cancel:          cancel,
		fragments:       map[planner.FragmentID]*fragment{},
	}
}

func (s *fragmentService) lease(request *pb.StartRequest) time.Duration {
	if ms := request.GetLeaseMillis(); ms > 0 {
		return min(time.Duration(ms)*time.Millisecond, s.cfg.maxLease)
	}
	return s.cfg.defaultLease
}

// fragments are those of a request, ready to be registered.
func (s *fragmentService) fragments(request *pb.StartRequest) ([]*fragment, error) {
	if len(request.GetPlanDigest()) == 0 {
		p, err := s.decodeProgram(request.GetFragments(), request.GetExchanges())
		if err != nil {
			return nil, err
		}
		return p.fragments, nil
	}
	p, err := s.plans.find(s, request)
	if err != nil {
		return nil, err
	}
	values, err := flightproto.DecodeParameters(request.GetParameters())
	if err != nil {
		return nil, err
	}
	return p.instance(values)
}

// decodeProgram resolves tables and connects fragments with exchanges.
func (s *fragmentService) decodeProgram(list []*pb.Fragment, exchanges []*pb.Exchange) (*program, error) {
	ends, err := decodeExchanges(exchanges)
	if err != nil {
		return nil, err
	}
	p := &program{fragments: make([]*fragment, len(list))}
	for i, f := range list {
		p.fragments[i], err = s.decodeFragment(f, ends)
		if err != nil {
			return nil, err
		}
	}
	return p, nil
}

// exchangeEnds are the exchanges of a start request by id.
type exchangeEnds map[planner.ExchangeID]input

func decodeExchanges(list []*pb.Exchange) (exchangeEnds, error) {
	ends := exchangeEnds{}
	for _, p := range list {
		x, err := flightproto.DecodeExchange(p)
		if err != nil {
			return nil, err
		}
		if x.Schema == nil {
			return nil, sqlstate.New(sqlstate.ProtocolViolation, "exchange %d has no schema", x.ID)
		}
		if err := fingerprint.Check(uint32(x.ID), x.Fingerprint, x.Schema); err != nil {
			return nil, err
		}
		if x.Kind == planner.HashRepartitionExchange && x.Partitions > 1 && (len(x.Keys) == 0 && x.RunRows == 0 || x.Partition >= x.Partitions) {
			return nil, sqlstate.New(sqlstate.ProtocolViolation, "exchange %d is partition %d of %d over %d keys", x.ID, x.Partition, x.Partitions, len(x.Keys))
		}
		if _, dup := ends[x.ID]; dup {
			return nil, sqlstate.New(sqlstate.ProtocolViolation, "exchange %d is described twice", x.ID)
		}
		stream, err := flightproto.ExchangeStream(x, p.GetStreamSchema())
		if err != nil {
			return nil, err
		}
		ends[x.ID] = input{exchange: x, stream: stream, address: p.GetProducerAddress(), generation: p.GetProducerGeneration()}
	}
	return ends, nil
}

// decodeFragment resolves a fragment's tables and connects it to its exchanges.
func (s *fragmentService) decodeFragment(p *pb.Fragment, ends exchangeEnds) (*fragment, error) {
	plan, err := flightproto.DecodeFragment(p, s.storedTable)
	if err != nil {
		return nil, err
	}
	f := &fragment{plan: plan, generation: p.GetTabletGeneration(), inputs: map[planner.ExchangeID]input{}}
	for _, op := range plan.Operators {
		if err := s.connect(f, op, ends); err != nil {
			return nil, err
		}
	}
	if len(f.outputs) == 0 {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "fragment %d sends its rows nowhere", plan.ID)
	}
	if f.portions() != nil && f.fansOut() {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "fragment %d sends portions of its rows to several consumers", plan.ID)
	}
	if err := sinksAgree(f); err != nil {
		return nil, err
	}
	f.owners, err = planner.BucketOwners(exchangesOf(f.outputs))
	if err != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "outputs of fragment %d do not fit together: %w", plan.ID, err)
	}
	return f, nil
}

// storedTable also resolves a retired table. Only a historical read may use one, which connect checks.
func (s *fragmentService) storedTable(id catalog.TableID) (*catalog.Table, error) {
	if table, ok := s.node.Metadata().Stored(id); ok {
		return table, nil
	}
	return s.replicas.table(id)
}

func (s *fragmentService) connect(f *fragment, op planner.Operator, ends exchangeEnds) error {
	switch op := op.(type) {
	case *planner.TabletScan:
		if _, err := s.replicas.table(op.Table.ID); err != nil && op.Table.AsOf == 0 {
			return err
		}
		return s.checkScan(f, op)
	case *planner.TabletWrite:
		_, err := s.replicas.table(op.Table.ID)
		return err
	case *planner.ExchangeSource:
		end, ok := ends[op.Exchange]
		if !ok || end.address == "" || end.exchange.Consumer != f.plan.ID {
			return sqlstate.New(sqlstate.ProtocolViolation, "fragment %d reads exchange %d, which has no producer", f.plan.ID, op.Exchange)
		}
		f.inputs[op.Exchange] = end
	case *planner.ExchangeSink:
		end, ok := ends[op.Exchange]
		if !ok || end.exchange.Producer != f.plan.ID {
			return sqlstate.New(sqlstate.ProtocolViolation, "fragment %d sends exchange %d, which is not its own", f.plan.ID, op.Exchange)
		}
		f.outputs = append(f.outputs, &output{fragment: f, exchange: end.exchange, stream: end.stream, index: len(f.outputs)})
	}
	return nil
}

// checkScan refuses a plan whose tablets are not hosted here or have changed since planning. A tablet that has both
// moved and changed is reported as moved.
func (s *fragmentService) checkScan(f *fragment, scan *planner.TabletScan) error {
	tablets := scan.Descriptors()
	for _, tablet := range tablets {
		if !hosts(tablet, s.node.ID()) {
			return s.replicas.moved(scan.Table, tablet)
		}
	}
	if tablet := tablets[0]; scan.Tablet == f.plan.Assignment.Tablet && f.generation != 0 && f.generation != tablet.Generation {
		return flightproto.WithReason(flightproto.StaleMetadata,
			sqlstate.New(sqlstate.SerializationFailure, "tablet %d of table %s is of generation %d here, the plan is for %d",
				scan.Tablet, scan.Table.QualifiedName(), tablet.Generation, f.generation).
				WithHint("Run the statement again."))
	}
	return nil
}

// sinksAgree checks that the outputs of a fragment are one edge of the plan: all
// of one kind and, if repartitioned, distinct partitions by the same keys.
func sinksAgree(f *fragment) error {
	first := f.outputs[0].exchange
	seen := map[int]bool{}
	for _, o := range f.outputs {
		x := o.exchange
		same := x.Kind == first.Kind && x.Partitions == first.Partitions && x.Grain == first.Grain && x.AwaitsKeys == first.AwaitsKeys && x.SpreadsNulls == first.SpreadsNulls && len(x.Keys) == len(first.Keys)
		for i := 0; same && i < len(x.Keys); i++ {
			same = x.Keys[i] == first.Keys[i]
		}
		if !same || x.Kind == planner.HashRepartitionExchange && seen[x.Partition] {
			return sqlstate.New(sqlstate.ProtocolViolation, "outputs of fragment %d do not fit together", f.plan.ID)
		}
		seen[x.Partition] = true
	}
	if first.Kind == planner.HashRepartitionExchange && len(f.outputs) != max(first.Partitions, 1) {
		return sqlstate.New(sqlstate.ProtocolViolation, "fragment %d sends %d of %d partitions", f.plan.ID, len(f.outputs), first.Partitions)
	}
	return nil
}

func exchangesOf(outputs []*output) []*planner.Exchange {
	exchanges := make([]*planner.Exchange, len(outputs))
	for i, o := range outputs {
		exchanges[i] = o.exchange
	}
	return exchanges
}
