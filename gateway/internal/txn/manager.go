package txn

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"skein/catalog"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/sqlstate"
)

// Config holds the dependencies of a Manager.
type Config struct {
	Cluster    *cluster.Client // reaches the workers and the meta group
	Budget     *exec.Budget    // pays for replay buffers
	Background *sync.WaitGroup // tracks aborts that outlive their statement
	Logger     *slog.Logger    // must not be nil
}

// Manager starts write transactions and sends their steps to the tablets.
// It is safe for concurrent use.
type Manager struct {
	cluster    *cluster.Client
	budget     *exec.Budget
	background *sync.WaitGroup
	log        *slog.Logger
	query      QueryFunc

	mu      sync.Mutex
	open    map[string]*Transaction // by id
	handles map[string]*Transaction
}

// New returns a Manager.
func New(cfg Config) *Manager {
	return &Manager{
		cluster:    cfg.Cluster,
		budget:     cfg.Budget,
		background: cfg.Background,
		log:        cfg.Logger,
		open:       map[string]*Transaction{},
		handles:    map[string]*Transaction{},
	}
}

// transact sends one transaction step to a replica of a tablet, going through
// the replicas until one answers. Steps of a transaction on a tablet that was
// split or merged meanwhile go to what took its place, which knows the outcome;
// only those that change what the tablet holds are told.
func (m *Manager) transact(ctx context.Context, snap *cluster.Snapshot, req *pb.TransactRequest) (*pb.TransactResponse, error) {
	resp, _, err := m.transactAt(ctx, snap, req)
	return resp, err
}

// transactAt is transact that also returns the worker that has answered.
func (m *Manager) transactAt(ctx context.Context, snap *cluster.Snapshot, req *pb.TransactRequest) (*pb.TransactResponse, string, error) {
	tablet := catalog.TabletID(req.GetTabletId())
	var last, err error
	lost := false
	if req.Authorization, err = m.cluster.Sign(ctx, req.GetTransactionId()); err != nil {
		return nil, "", err
	}
	begins := req.GetStep() == pb.TransactRequest_BEGIN || req.GetStep() == pb.TransactRequest_TRUNCATE || req.GetStep() == pb.TransactRequest_FENCE
	for attempt := 1; attempt <= retry.MaxAttempts; attempt++ {
		if now := snap.Meta.Follow(tablet); len(now) > 0 && !begins {
			tablet = now[0]
			req.TabletId = uint64(tablet)
		}
		resp, addr, err := m.transactOnce(ctx, snap, tablet, req)
		if err == nil {
			m.cluster.Observe(resp.GetClock())
			return resp, addr, nil
		}
		last = fmt.Errorf("transaction step %s on tablet %d at worker %s: %w", req.GetStep(), tablet, addr, err)
		lost = lost || flightproto.ReasonOf(err) == flightproto.Unavailable
		// Where one may have taken the step, the refusal of another to take it says nothing.
		again := retry.IsTransient(err) || lost && !decides(err)
		if ctx.Err() != nil || !again || (begins && retry.NeedsReplan(err)) {
			break
		}
		if err := m.cluster.Backoff(ctx, attempt, err); err != nil {
			break
		}
		snap = m.cluster.Current()
	}
	if lost && (retry.IsTransient(last) || !decides(last)) {
		return nil, "", retry.Ambiguous(last)
	}
	return nil, "", last
}

// decides reports whether an error is what became of a transaction: it violated a
// constraint or was aborted. Others say why a worker did not take a step.
func decides(err error) bool {
	code := string(sqlstate.CodeOf(err))
	return strings.HasPrefix(code, "23") || strings.HasPrefix(code, "40")
}

func (m *Manager) transactOnce(ctx context.Context, snap *cluster.Snapshot, tablet catalog.TabletID, req *pb.TransactRequest) (*pb.TransactResponse, string, error) {
	addr, err := m.cluster.Workers().Place(snap, tablet)
	if err != nil {
		return nil, "", err
	}
	conn, err := m.cluster.Workers().Conn(addr)
	if err != nil {
		return nil, addr, err
	}
	asking, cancel := patience(ctx, req.GetStep())
	defer cancel()
	resp, err := conn.Transact(asking, req)
	if err != nil && asking.Err() != nil && ctx.Err() == nil {
		err = flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "worker %s has not answered in time", addr))
	}
	if err != nil {
		m.cluster.Workers().ReportError(addr, err)
	}
	return resp, addr, err
}

// patience bounds one attempt of a step that decides or asks for an outcome to a third of
// the time that is left, so that others can be asked when a worker hangs; asking again is
// harmless if it was only slow. Other steps last as long as there is something to check.
func patience(ctx context.Context, step pb.TransactRequest_Step) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		switch step {
		case pb.TransactRequest_COMMIT, pb.TransactRequest_ABORT, pb.TransactRequest_END:
			return context.WithTimeout(ctx, time.Until(deadline)/3)
		}
	}
	return context.WithCancel(ctx)
}
