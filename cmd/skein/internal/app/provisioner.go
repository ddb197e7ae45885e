package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"skein/cmd/skein/internal/kube"
	"skein/consensus"
	"skein/internal/base/compat"
	"skein/internal/cli/config"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/sqlstate"
)

const (
	// A waiting worker retries with a backoff that grows from initialBackoff to maxBackoff.
	initialBackoff = 50 * time.Millisecond
	maxBackoff     = 2 * time.Second
	// waitLogInterval is how often a waiting worker logs the reason.
	waitLogInterval = 30 * time.Second
	// maxConcurrentPeers bounds the requests in flight.
	maxConcurrentPeers = 16
)

// callVacancy asks a worker of a set why it runs no node. A worker that runs a node does not answer it.
const callVacancy = "vacancy"

// vacancy describes a worker that runs no node.
type vacancy struct {
	Cluster string `json:"cluster"`
	Ordinal int    `json:"ordinal"`
	Empty   bool   `json:"empty"` // The worker has no data. Otherwise its node was removed, or its data is stale.
}

// provisioner provisions the node of a worker in a set. Ordinal 0 founds the cluster alone, and only if every other
// worker of the set reports that it is empty. Any other empty worker enrolls under a new id, so no id ever votes
// without its log. Outside a set, a provisioner only replaces a damaged node.
type provisioner struct {
	config.Worker
	metaClient *metaClient
	log        *slog.Logger
	peers      []string // the Flight addresses of the other workers
	// clusterID is set outside a set, where another cluster may have taken over a stored address.
	clusterID string

	damage      error // what the last start has found, until the node is replaced
	zoneKnown   bool
	incarnation string // of the directory that is to be provisioned
	removed     bool   // The directory's node was removed.
	clusterSeen bool   // A cluster exists, so this worker must not found one.
}

func newSetProvisioner(c config.Worker, logger *slog.Logger) (*provisioner, error) {
	if err := c.CheckPlaintext(c.Raft, c.Advertise, c.Flight, c.RaftListen); err != nil {
		return nil, err
	}
	a, err := newAsker(c.NodeTLS, unassigned, c.ClusterSecret, logger)
	m := &provisioner{Worker: c, metaClient: a, log: logger.With("ordinal", c.Number), zoneKnown: c.Zone != "" || c.KubernetesNode == ""}
	for ordinal := range c.SetSize {
		if ordinal != c.Number {
			m.peers = append(m.peers, c.FlightOf(ordinal))
		}
	}
	return m, err
}

// waiting is the reason why a worker has no node yet. Other errors end the worker.
type waiting struct{ error }

func waitFor(format string, args ...any) error { return waiting{fmt.Errorf(format, args...)} }

// provision returns once the directory belongs to a node that may run. It passes each reason for waiting to report.
func (m *provisioner) provision(ctx context.Context, report func(error)) error {
	if err := consensus.PrepareDirectory(m.Data); err != nil {
		return err
	}
	if !m.removed {
		if err := m.replaceStaleVolume(ctx, report); err != nil {
			return err
		}
	}
	if m.removed {
		if err := m.await(ctx, report, m.discard); err != nil {
			return err
		}
		m.removed, m.damage = false, nil
	}
	if _, err := consensus.ReadIdentity(m.Data); !errors.Is(err, consensus.ErrNotProvisioned) {
		if unknown := m.findZone(ctx); unknown != nil {
			m.log.Warn("the zone stays that of the data directory", "error", unknown)
		}
		return err
	}
	m.incarnation = uuid.NewString()
	return m.await(ctx, report, m.enter)
}

// await retries a step while it returns waiting, and meanwhile answers callVacancy.
func (m *provisioner) await(ctx context.Context, report func(error), step func(context.Context) error) error {
	_, err := consensus.ReadIdentity(m.Data)
	empty := errors.Is(err, consensus.ErrNotProvisioned)
	stop, err := (&bootstrapServer{command: callVacancy, answer: vacancy{m.Cluster, m.Number, empty}}).serve(m.Flight, m.metaClient.tls)
	if err != nil {
		return err
	}
	defer stop()
	remind := time.Now().Add(requestTimeout) // A short wait is usual.
	for pause := initialBackoff; ; pause = min(pause*3/2, maxBackoff) {
		err := step(ctx)
		if !errors.As(err, new(waiting)) {
			return err
		}
		if report(err); time.Now().After(remind) {
			remind = time.Now().Add(waitLogInterval)
			m.log.Warn("this worker waits", "reason", err)
		}
		if err := sleep(ctx, pause); err != nil {
			return err
		}
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (m *provisioner) findZone(ctx context.Context) (err error) {
	if m.zoneKnown {
		return nil
	}
	m.Zone, err = kube.InCluster().Zone(ctx, m.KubernetesNode)
	if err != nil {
		return err
	}
	m.zoneKnown = true
	if m.Zone == "" {
		m.log.Warn("the Kubernetes node has no zone", "kubernetes_node", m.KubernetesNode, "label", kube.ZoneLabel)
	}
	return nil
}

// peerStatus holds the answers of the other workers.
type peerStatus struct {
	newest  *metastore.MetaSnapshot // nil if no node has answered
	members []string                // the addresses of the nodes that have answered
	doubt   error                   // describes the first worker that has not reported being empty
}

func (m *provisioner) peerStatus(ctx context.Context) (s peerStatus) {
	snapshots, doubts := make([]*metastore.MetaSnapshot, len(m.peers)), make([]error, len(m.peers))
	var all errgroup.Group
	all.SetLimit(maxConcurrentPeers)
	for i, address := range m.peers {
		all.Go(func() error {
			snapshots[i], doubts[i] = m.askPeer(ctx, address)
			return nil
		})
	}
	_ = all.Wait() // never fails
	for i, snapshot := range snapshots {
		s.doubt = cmp.Or(s.doubt, doubts[i])
		if snapshot == nil {
			continue
		}
		m.clusterSeen, s.members = true, append(s.members, m.peers[i])
		if s.newest == nil || snapshot.Version > s.newest.Version {
			s.newest = snapshot
		}
	}
	return s
}

// askPeer returns the metadata of a worker that runs a node. Both results are nil for an empty worker.
func (m *provisioner) askPeer(ctx context.Context, address string) (*metastore.MetaSnapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout/2)
	defer cancel()
	var snapshot metastore.MetaSnapshot
	var v vacancy
	err := m.metaClient.ask(ctx, address, metastore.CallSnapshot, metastore.RequestWithoutTables(), &snapshot)
	switch {
	case err == nil && m.clusterID != "" && snapshot.ClusterID != m.clusterID:
		return nil, fmt.Errorf("a worker of another cluster answers at %s", address)
	case err == nil:
		return &snapshot, nil
	case !m.InSet(), m.metaClient.ask(ctx, address, callVacancy, struct{}{}, &v) != nil:
		return nil, err
	case v.Cluster != m.Cluster || m.FlightOf(v.Ordinal) != address:
		return nil, fmt.Errorf("ordinal %d of cluster %q answers at %s", v.Ordinal, v.Cluster, address)
	case !v.Empty:
		return nil, fmt.Errorf("the worker at %s has the data of a removed node, or stale data", address)
	}
	return nil, nil
}

// enter provisions the empty directory, by joining the cluster or founding it.
func (m *provisioner) enter(ctx context.Context) error {
	if err := m.findZone(ctx); err != nil {
		return waiting{err}
	}
	const empty = "the data directory is empty, and no worker of the cluster answers"
	switch s := m.peerStatus(ctx); {
	case s.newest != nil:
		reply, err := m.enroll(ctx, s, "the data directory is empty")
		if err != nil {
			return err
		}
		return reply.Provision(m.Data)
	case s.doubt != nil:
		return waitFor(empty+"; a new cluster needs all %d workers to say that they are empty: %w", m.SetSize, s.doubt)
	case m.clusterSeen:
		return waitFor(empty + " any more; restart this worker to found a new cluster")
	case m.Number != 0:
		return waitFor(empty + "; waiting for ordinal 0 to found it")
	case !m.InitIfEmpty:
		return waitFor(empty + "; all workers are empty, and only init_if_empty founds a new cluster")
	}
	id, err := Found(m.Worker, "")
	if err == nil {
		m.log.Warn("all workers of the set are empty: founded a new cluster", "cluster", id.Cluster, "cluster_id", id.ClusterID)
	}
	return err
}

func (m *provisioner) applicant() metastore.NodeInfo {
	node := metastore.NodeInfo{
		RaftAddress: m.Raft, FlightAddress: m.Advertise, Zone: m.Zone, Incarnation: m.incarnation, Compatibility: compat.Version,
	}
	if m.InSet() {
		node.Slot = m.Number + 1
	}
	return node
}

// enroll asks the cluster to admit this worker in place of the node that had its ordinal. why prefixes the reasons for
// waiting.
func (m *provisioner) enroll(ctx context.Context, s peerStatus, why string) (reply consensus.JoinReply, err error) {
	if len(s.newest.Keys) == 0 {
		return reply, waitFor("the cluster is being founded")
	}
	if err := consensus.CheckSetGate(s.newest.Compatibility); err != nil {
		return reply, waiting{err}
	}
	node := m.applicant()
	former, _ := membership.Occupant(s.newest.Nodes, node)
	request := consensus.EnrollRequest{Cluster: m.Cluster, EnrollNode: metastore.EnrollNode{RequestID: uuid.NewString(), Node: node, Replaces: former.ID}}
	err = m.metaClient.askAny(ctx, s.members, membership.CmdEnrollNode, request, &reply)
	if unanswered(err) {
		return reply, waitFor("%s, and the cluster has no majority to admit this worker; start the other workers, "+
			"or run skein admin recover if their volumes are lost too: %w", why, err)
	}
	if err != nil {
		return reply, waitFor("%s, and the cluster does not admit this worker: %w", why, err)
	}
	if former.ID == 0 || former.ID == reply.Node.ID {
		m.log.Info("joined the cluster", "node", uint64(reply.Node.ID))
	} else {
		m.log.Warn("joined the cluster in place of the former node", "node", uint64(reply.Node.ID), "former", uint64(former.ID), "reason", why)
	}
	return reply, nil
}

// ownRecord returns the directory's identity, and its record if the metadata has one. A cluster that
// is founded again with the same members has the same id, so the incarnation must match too.
func (m *provisioner) ownRecord(s *metastore.MetaSnapshot) (id consensus.Identity, n metastore.NodeInfo) {
	id, err := consensus.ReadIdentity(m.Data)
	if err != nil || s == nil || s.ClusterID != id.ClusterID {
		return id, n
	}
	if known, _ := s.Node(id.Node); known.Incarnation == id.Incarnation || known.Lost {
		n = known
	}
	return id, n
}

// wasRemoved asks the other workers whether the node that has just stopped was removed.
func (m *provisioner) wasRemoved(ctx context.Context) bool {
	if m.removed || ctx.Err() != nil {
		return false // The worker failed while it waited for a node.
	}
	_, n := m.ownRecord(m.peerStatus(ctx).newest)
	m.removed = n.State == metastore.NodeRemoved
	if m.removed {
		m.log.Warn("this worker's node was removed from the cluster", "node", uint64(n.ID))
	}
	return m.removed
}

// discard empties the directory of a drained and removed node, once the cluster admits its ordinal again.
func (m *provisioner) discard(ctx context.Context) error {
	s := m.peerStatus(ctx)
	id, n := m.ownRecord(s.newest)
	switch {
	case n.State != metastore.NodeRemoved:
		return waitFor("this worker's node was removed, and no worker of its cluster confirms that now")
	case n.Lost: // The node was not drained, so it may have rows that the cluster lacks.
		return waitFor("node %d was removed as lost, and its data is back; empty %s and restart this worker to join as a new node", n.ID, m.Data)
	case n.Voter:
		return waitFor("node %d was removed, and its vote in the meta group has not moved yet", n.ID)
	}
	if err := membership.CheckSlot(m.Number+1, s.newest.SetSize); err != nil {
		return waitFor("node %d was removed: %w", n.ID, err)
	}
	err := consensus.DiscardDirectory(m.Data, id)
	if errors.Is(err, consensus.ErrForeignDirectory) {
		return waitFor("node %d was removed: %w", n.ID, err)
	}
	if err == nil {
		m.log.Warn("emptied the data directory of a removed node, to join as a new one", "node", uint64(n.ID), "data", m.Data)
	}
	return err
}

// unanswered reports whether a request has failed for lack of a worker or of a quorum.
func unanswered(err error) bool {
	return err != nil && (errors.Is(err, context.DeadlineExceeded) ||
		slices.Contains([]sqlstate.Code{sqlstate.ConnectionFailure, sqlstate.CannotConnectNow, sqlstate.QueryCanceled}, sqlstate.CodeOf(err)))
}

// askAny is like ask, but tries the addresses in turn. It moves the first one that answers to the front.
func (a *metaClient) askAny(ctx context.Context, addresses []string, command string, request, reply any) (err error) {
	for i, address := range addresses {
		if err = a.ask(ctx, address, command, request, reply); !unanswered(err) {
			addresses[0], addresses[i] = address, addresses[0]
			break
		}
	}
	return err
}
