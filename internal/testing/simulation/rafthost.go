package simulation

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
	sm "github.com/lni/dragonboat/v4/statemachine"

	"skein/internal/base/raftapi"
)

// raftHost replaces dragonboat in one process. It lacks the methods that read and truncate a group's log, which panic.
type raftHost struct {
	raftapi.Host

	sim      *simulation
	worker   *workerNode
	process  *process
	listener raftio.IRaftEventListener
	registry raftapi.Registry
	replicas map[uint64]*replica // by group

	answer  func([]byte) []byte // of greetings; nil before the node listens
	greeted map[*raftHost]bool  // by a process with a current disk
	met     []*raftHost         // by one with a stale disk
}

func (h *raftHost) StartOnDiskReplica(members map[uint64]dragonboat.Target, _ bool, create sm.CreateOnDiskStateMachineFunc, cfg config.Config) (err error) {
	if h.process.dead {
		return dragonboat.ErrClosed
	}
	if h.worker.stale {
		return errAdmitted
	}
	g := h.sim.groups[cfg.ShardID]
	if g == nil {
		g = &group{sim: h.sim, id: cfg.ShardID, membership: newMembership()}
		h.sim.groups[g.id] = g
	}
	if len(g.voters) == 0 {
		maps.Copy(g.voters, members)
	}
	r := &replica{host: h, group: g, id: cfg.ReplicaID, machine: create(g.id, cfg.ReplicaID), stop: make(chan struct{})}
	r.applied, err = r.machine.Open(r.stop)
	if err != nil {
		return err
	}
	h.replicas[g.id], h.worker.logs[g.id] = r, r.id
	g.running = append(g.running, r)
	g.review()
	return nil
}

func (h *raftHost) StopReplica(group, _ uint64) error {
	r := h.replicas[group]
	if r == nil {
		return dragonboat.ErrShardNotFound
	}
	delete(h.replicas, group)
	r.group.remove(r)
	close(r.stop)
	return r.machine.Close()
}

func (h *raftHost) Close() {
	for group, r := range h.replicas {
		_ = h.StopReplica(group, r.id) // closing a state machine never fails
	}
}

// crash takes the replicas out of their groups. Their state machines stay open until Close.
func (h *raftHost) crash() {
	for _, r := range h.replicas {
		r.group.remove(r)
	}
}

func (h *raftHost) replica(group uint64) (*replica, error) {
	switch r := h.replicas[group]; {
	case h.process.dead:
		return nil, dragonboat.ErrClosed
	case r == nil:
		return nil, dragonboat.ErrShardNotFound
	default:
		return r, nil
	}
}

func (h *raftHost) GetNoOPSession(group uint64) *client.Session {
	return &client.Session{ShardID: group}
}

func (h *raftHost) Propose(session *client.Session, command []byte, timeout time.Duration) (*dragonboat.RequestState, error) {
	r, err := h.replica(session.ShardID)
	if err != nil {
		return nil, err
	}
	q := r.newRequest(timeout)
	r.propose(q, command)
	return &q.state, nil
}

func (h *raftHost) ReadIndex(group uint64, timeout time.Duration) (*dragonboat.RequestState, error) {
	r, err := h.replica(group)
	if err != nil {
		return nil, err
	}
	q := r.newRequest(timeout)
	r.readIndex(q)
	return &q.state, nil
}

func (h *raftHost) RequestLeaderTransfer(group, to uint64) error {
	r, err := h.replica(group)
	if err != nil {
		return err
	}
	h.sim.after(h.sim.latency(), func() {
		for _, heir := range r.group.electorate() {
			if heir.id == to && r.connected() {
				r.group.lead(heir)
			}
		}
	})
	return nil
}

func (h *raftHost) HasNodeInfo(group, replica uint64) bool { return h.worker.logs[group] == replica }

func (h *raftHost) GetNodeHostInfo(dragonboat.NodeHostInfoOption) *dragonboat.NodeHostInfo {
	info := &dragonboat.NodeHostInfo{}
	for _, group := range slices.Sorted(maps.Keys(h.worker.logs)) {
		info.LogInfo = append(info.LogInfo, raftio.NodeInfo{ShardID: group, ReplicaID: h.worker.logs[group]})
	}
	return info
}

func (h *raftHost) SyncRemoveData(_ context.Context, group, _ uint64) error {
	if h.process.dead {
		return dragonboat.ErrClosed
	}
	delete(h.worker.logs, group)
	return nil
}

func (h *raftHost) RequestCompaction(_, _ uint64) (*dragonboat.SysOpState, error) {
	return nil, dragonboat.ErrRejected // dragonboat's result when there is nothing to reclaim
}

// request is a proposal or a read index that a replica waits for.
type request struct {
	state dragonboat.RequestState
	from  *replica
	reads bool
	index uint64 // that a read waits for
}

// dragonboat's unexported values of RequestResultCode.
const (
	requestTimeout    dragonboat.RequestResultCode = 0
	requestCompleted  dragonboat.RequestResultCode = 1
	requestTerminated dragonboat.RequestResultCode = 2
	requestRejected   dragonboat.RequestResultCode = 3
	requestDropped    dragonboat.RequestResultCode = 4
)

func (r *replica) newRequest(timeout time.Duration) *request {
	q := &request{from: r}
	//lint:ignore SA1019 ResultC returns this field, and nothing else sets it.
	q.state.CompletedC = make(chan dragonboat.RequestResult, 1)
	r.pending = append(r.pending, q)
	r.group.sim.after(timeout, func() { q.finish(requestTimeout, sm.Result{}) })
	return q
}

// timeOutEarly fails a request whose response is lost, without waiting for its full timeout.
func (q *request) timeOutEarly() {
	s := q.from.group.sim
	s.after(s.stall(), func() { q.finish(requestTimeout, sm.Result{}) })
}

// finish completes the request, unless it is already complete. dragonboat has no constructor for results.
func (q *request) finish(code dragonboat.RequestResultCode, result sm.Result) {
	at := slices.Index(q.from.pending, q)
	if at < 0 {
		return
	}
	q.from.pending = slices.Delete(q.from.pending, at, at+1)
	var answer dragonboat.RequestResult
	fields := reflect.ValueOf(&answer).Elem()
	*(*dragonboat.RequestResultCode)(fields.FieldByName("code").Addr().UnsafePointer()) = code
	*(*sm.Result)(fields.FieldByName("result").Addr().UnsafePointer()) = result
	q.state.ResultC() <- answer
}
