package worker

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/files/export"
	"skein/internal/files/store"
	"skein/planner"
	"skein/sqlstate"
)

// fragmentConfig holds the fields of Config that the fragmentService reads.
type fragmentConfig struct {
	parallelism      int
	queryMemoryBytes int64
	spillDir         string
	writeFiles       func(exec.Operator, *planner.FileWrite, *exec.Env) (exec.Operator, error)
	spillLimit       uint64
	defaultLease     time.Duration
	maxLease         time.Duration
	sweepInterval    time.Duration
	metadataWait     time.Duration
	joinKeyWait      time.Duration
	files            *store.Store
}

// fragmentService registers and runs the fragments of queries, and serves their
// exchanges. It is safe for concurrent use.
type fragmentService struct {
	serviceEnv
	cfg         fragmentConfig
	resolver    *resolver // settles the in-doubt transactions that a scan meets
	registry    *registry
	plans       *plans
	budget      *exec.Budget // memory of all queries
	spilled     atomic.Int64 // bytes that operators have spilled
	givenRanges atomic.Int64 // ranges of rows that scans have left to other replicas
}

func newFragmentService(env serviceEnv, cfg *Config, resolver *resolver) *fragmentService {
	return &fragmentService{
		serviceEnv: env,
		cfg: fragmentConfig{
			parallelism:      cfg.Parallelism,
			queryMemoryBytes: cfg.QueryMemoryBytes,
			spillDir:         cfg.SpillDir,
			writeFiles:       export.Writer(cfg.Files, fmt.Sprintf("worker %d", cfg.Node.ID()), cfg.Parallelism),
			spillLimit:       cfg.SpillLimit,
			defaultLease:     cfg.DefaultLease,
			maxLease:         cfg.MaxLease,
			sweepInterval:    cfg.SweepInterval,
			metadataWait:     cfg.MetadataWait,
			joinKeyWait:      cfg.JoinKeyWait,
			files:            cfg.Files,
		},
		resolver: resolver,
		registry: newRegistry(cfg.MaxFragments, cfg.Now),
		plans:    newPlans(cfg.MaxPlans, cfg.PlanBytes),
		budget:   exec.NewBudget("node", cfg.MemoryBytes, cfg.ProcessMemory),
	}
}

// sweepLeases ends queries that were forgotten by whoever started them.
func (s *fragmentService) sweepLeases() {
	tick := time.NewTicker(s.cfg.sweepInterval)
	defer tick.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-tick.C:
		}
		for _, id := range s.registry.sweep() {
			s.log.Warn("query swept, its lease ran out", "query_id", id)
		}
	}
}

func (s *fragmentService) cancelQuery(ctx context.Context, request *pb.CancelRequest) (*pb.CancelResponse, error) {
	if request.GetQueryId() == "" {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "a cancel needs a query id")
	}
	claims, err := s.auth.claims(ctx, request.GetQueryId(), request.GetAuthorization())
	if err != nil {
		return nil, err
	}
	if request.GetStatement() {
		if mine, err := s.mayEnd(claims, request.GetQueryId()); err != nil || !mine {
			return &pb.CancelResponse{}, err
		}
	}
	reason := request.GetReason()
	if reason == "" {
		reason = "canceling statement due to user request"
	}
	cancel := s.registry.cancelQuery
	if request.GetStatement() {
		cancel = s.registry.cancelStatement
	}
	n := cancel(request.GetQueryId(), flightproto.WithReason(flightproto.Cancelled, sqlstate.New(sqlstate.QueryCanceled, "%s", reason)))
	s.log.DebugContext(ctx, "query cancelled", "query_id", request.GetQueryId(), "fragments", n, "reason", reason)
	return &pb.CancelResponse{Fragments: uint32(n)}, nil
}

// mayEnd reports whether a statement of that id runs here that is for a user to
// end; superusers may end any, also before it has come here. Another user's is SQLSTATE 42501.
func (s *fragmentService) mayEnd(claims *flightproto.Claims, statement string) (bool, error) {
	if claims == nil || slices.Contains(claims.Roles, flightproto.RoleSuperuser) {
		return true, nil
	}
	envelopes := s.registry.authorizations(statement)
	for id, envelope := range envelopes {
		owner, err := s.auth.authority.Verify(id, envelope)
		if err != nil || owner.User != claims.User {
			return false, sqlstate.New(sqlstate.InsufficientPrivilege, "statement %s is another user's", statement).
				WithHint("Its user may cancel it, and a superuser.")
		}
	}
	return len(envelopes) > 0, nil
}

// renew answers skein.renew.
func (s *fragmentService) renew(ctx context.Context, request *pb.RenewRequest) (*pb.RenewResponse, error) {
	if request.GetQueryId() == "" || request.GetLeaseMillis() == 0 {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "a renewal needs a query id and a lease")
	}
	if err := s.auth.authorize(ctx, request.GetQueryId(), request.GetAuthorization()); err != nil {
		return nil, err
	}
	lease := min(time.Duration(request.GetLeaseMillis())*time.Millisecond, s.cfg.maxLease)
	return &pb.RenewResponse{}, s.registry.renew(request.GetQueryId(), planner.FragmentID(request.GetFragment()), s.now().Add(lease))
}
