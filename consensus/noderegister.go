package consensus

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/compat"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/sqlstate"
	"skein/storage"
)

const (
	// registerTimeout bounds one attempt to register, here or through another node.
	registerTimeout = 5 * time.Second
	// registerPause is the mean time between attempts.
	registerPause = time.Second
	// maxMissedHeartbeats is the number of consecutive failed heartbeats after which a node asks a peer whether it was
	// removed.
	maxMissedHeartbeats = 3
)

// register registers this node, retrying until it succeeds, and marks the node as ready. It then starts the heartbeats,
// follows the cluster's version, and sweeps abandoned tables until ctx ends.
func (n *Node) register(ctx context.Context) {
	if !n.registerCurrent(ctx) {
		return
	}
	if n.cfg.Host.Isolated { // This process's gateway starts later, so every existing lease is stale.
		n.sweepSessions(ctx, time.UnixMilli(math.MaxInt64))
	}
	if n.gossip != nil {
		n.gossip.confirm(ctx)
	}
	if !(relocation{n.meta, n.movedPeers, n.configured}).run(ctx) {
		return
	}
	n.spare.update(n)
	close(n.ready)
	if active := n.noted.Load().Active; active != 0 && active < compat.Version {
		n.log.Warn("the new formats of this release stay off until skein admin upgrade finalize is run", "active_version", active, "version", compat.Version)
	}
	if !n.cfg.Standalone {
		n.loops.Go(func() { n.heartbeat(ctx) })
		n.loops.Go(func() { n.catchUp(ctx) })
		n.loops.Go(func() { deleteDamagedFiles(ctx, n) })
	}
	n.loops.Go(func() { n.followVersion(ctx) })
	n.loops.Go(func() { expireAdvisoryLeases(ctx, n) })
	n.loops.Go(func() { (&tombstoneSweeper{host: n.host, meta: n.meta}).run(ctx) })
	n.sweep(ctx)
}

// registerCurrent retries until the node's record and its directory agree with the cluster's
// version. It returns false if the node is refused, or ctx ends.
func (n *Node) registerCurrent(ctx context.Context) bool {
	for {
		err := n.announce(ctx)
		if err == nil && n.versionToNote() == *n.noted.Load() {
			return true
		}
		if err == nil { // The registration has founded the cluster, or completed an upgrade.
			continue
		}
		if ctx.Err() != nil || n.refuse(err) {
			return false
		}
		level := n.log.Warn
		if errors.Is(err, ErrNotReady) || errors.Is(err, ErrUnavailable) {
			level = n.log.Info // The other nodes may be starting too.
		}
		level("registering this node failed, will retry", "error", err)
		if !syncutil.Sleep(ctx, registerPause/2+rand.N(registerPause)) {
			return false
		}
	}
}

// registration returns the request that registers this node. Repeating it under a new request id is harmless.
func (n *Node) registration() metastore.RegisterNode {
	return metastore.RegisterNode{RequestID: uuid.NewString(), ClusterID: n.identity.ClusterID, Node: metastore.NodeInfo{
		ID: n.identity.Node, RaftAddress: n.own.RaftAddress, FlightAddress: n.own.FlightAddress,
		Zone: cmp.Or(n.cfg.Zone, n.identity.Own().Zone), Version: n.cfg.Version, Capacity: storage.VolumeBytes(n.cfg.DataDir), Incarnation: n.identity.Incarnation,
		Compatibility: n.versionToNote().Announced(), Required: n.noted.Load().Required, Slot: n.slot(), Bucket: n.bucketToAnnounce(),
	}}
}

// bucketToAnnounce returns the location of the node's bucket, once all replicas of the meta group can store it.
func (n *Node) bucketToAnnounce() string {
	if n.cfg.Host.Bucket == nil || !n.versionToNote().Open(compat.ColdRows) {
		return ""
	}
	return n.cfg.Host.Bucket.Location()
}

// refuse reports whether err is a permanent refusal by the cluster (SQLSTATE 55000), and if so records it for Refusal.
func (n *Node) refuse(err error) bool {
	if sqlstate.CodeOf(err) != sqlstate.ObjectNotInState {
		return false
	}
	n.refusing.Do(func() {
		n.refusal = fmt.Errorf("%w: %w", ErrNodeRefused, err)
		n.log.Error("the cluster refuses this node", "error", err)
		close(n.refused)
	})
	return true
}

// announce registers the node if its record is missing or outdated, and adds the cluster's first signing key.
func (n *Node) announce(ctx context.Context) error {
	request := n.registration()
	known, ok := n.meta.Local().Node(request.Node.ID)
	if moved := ok && known.RaftAddress != request.Node.RaftAddress; moved && n.registerViaPeer(ctx, request) == nil {
		ok = false // The peers now have the new address.
	}
	trying, cancel := context.WithTimeout(ctx, registerTimeout)
	snapshot, err := n.meta.Snapshot(trying)
	cancel()
	if err != nil {
		if asked := n.registerViaPeer(ctx, request); asked != nil {
			return errors.Join(err, asked)
		}
		return err // A peer has registered the node, so the next attempt should succeed.
	}
	if err := n.noteVersion(); err != nil {
		return err
	}
	request = n.registration()
	if known, ok = snapshot.Node(request.Node.ID); !ok || metastore.SelfReported(known) != request.Node || known.State == metastore.NodeJoining || snapshot.ClusterID == "" {
		if err := n.meta.checkAddressChange(ctx, request.Node); err != nil {
			if n.meta.relocating.Load() { // The original has started meanwhile.
				n.stopFor(withRemedy(fmt.Errorf("%w: node %d runs at %s", ErrCopy, known.ID, known.RaftAddress)))
			}
			return err
		}
		if _, err := n.meta.RegisterNode(ctx, request); err != nil {
			return err
		}
	}
	if len(snapshot.Keys) > 0 {
		return nil
	}
	if err := n.initPrivileges(ctx, snapshot); err != nil {
		return err
	}
	_, err = n.meta.AddKey(ctx, metastore.AddKey{RequestID: uuid.NewString(), Secret: metastore.NewSecret(), First: true, Unix: walltime.Now().UnixMilli()})
	return err
}

// errNoPeer says that there was no peer through which to register.
var errNoPeer = errors.New("no other node of the cluster could be asked")

// registerViaPeer sends this node's registration over Flight to one peer after another, until one accepts or refuses
// it.
func (n *Node) registerViaPeer(ctx context.Context, request metastore.RegisterNode) error {
	if n.cfg.Ask == nil {
		return errNoPeer
	}
	body, err := json.Marshal(request)
	if err != nil {
		return fmt.Errorf("encoding a registration: %w", err)
	}
	addresses := map[string]bool{n.own.FlightAddress: true, "": true}
	last := errNoPeer
	ask := func(id catalog.NodeID, address string) bool {
		if addresses[address] || n.host.book.IsLost(id) {
			return false
		}
		addresses[address] = true
		asking, cancel := context.WithTimeout(ctx, registerTimeout)
		defer cancel()
		_, last = n.cfg.Ask(asking, address, membership.CmdRegisterNode, body)
		return last == nil || sqlstate.CodeOf(last) == sqlstate.ObjectNotInState
	}
	for id, peer := range n.cfg.Members {
		if ask(id, peer.FlightAddress) {
			return last
		}
	}
	for _, node := range n.meta.Local().Nodes {
		if node.State != metastore.NodeRemoved && n.movedPeers[node.ID] == "" && ask(node.ID, node.FlightAddress) {
			return last
		}
	}
	for id, peer := range n.provisionedPeers() {
		if ask(id, peer.FlightAddress) {
			return last
		}
	}
	return last
}

// heartbeatTime returns the time for the next heartbeat. The meta group ignores one that is a little earlier than the last, and
// below version 7 any earlier one, so such a time is replaced.
func (n *Node) heartbeatTime() int64 {
	metadata, now := n.meta.Local(), n.host.clock.Wall().UnixMilli()
	last := metadata.Seen[n.ID()].UnixMS
	if n.host.hasClusterTime() && membership.WasSetBack(metadata.Compatibility, last, now) {
		return now
	}
	return max(now, last+1)
}

// heartbeat records the node's liveness in the meta group until ctx ends or the cluster has removed the node.
func (n *Node) heartbeat(ctx context.Context) {
	missed := 0
	// A worker that joins by itself sends its first heartbeat at once. It is not ready before the voters are chosen, which
	// needs a heartbeat.
	for first := positionOf(n).joinsItself(); first || syncutil.Sleep(ctx, metastore.HeartbeatInterval/2+rand.N(metastore.HeartbeatInterval)); first = false {
		trying, cancel := context.WithTimeout(ctx, registerTimeout)
		_, err := n.meta.command(trying, metastore.Heartbeat{
			Node: n.identity.Node, UnixMS: n.heartbeatTime(), Applied: n.meta.Applied(),
			Congested: n.host.congestion.local() && n.meta.Local().Compatibility.Open(compat.PacedJobs),
		})
		cancel()
		// A removed node keeps running while it is a voter, because the meta group may need it for its quorum.
		if own, _ := n.meta.Local().Node(n.identity.Node); err == nil || own.Voter && !own.Lost && sqlstate.CodeOf(err) == sqlstate.ObjectNotInState {
			// Another process may have written the record: a peer that relocates, or a copy beside workers of release 0.4.
			current := own.RaftAddress == n.own.RaftAddress && own.Version == n.cfg.Version
			if missed = 0; err == nil && !current && !n.registerCurrent(ctx) {
				return
			}
			continue
		}
		// A removed node receives no more entries of the meta group, so only a peer can report the removal.
		if missed++; missed >= maxMissedHeartbeats && ctx.Err() == nil {
			if asked := n.registerViaPeer(ctx, n.registration()); asked != nil {
				err = asked
			}
		}
		if n.refuse(err) {
			return
		}
		n.log.Debug("a heartbeat failed", "error", err)
	}
}
