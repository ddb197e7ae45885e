package consensus

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/consensus/internal/datadir"
	"skein/internal/base/compat"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/internal/metastore/jointoken"
	"skein/sqlstate"
)

// Requests that Meta.Handle serves to admit new nodes.
const (
	MetaJoin     = "join"      // JoinRequest -> JoinReply
	MetaNewToken = "new_token" // NewTokenRequest -> NewTokenReply
)

// NewTokenRequest asks for a join token.
type NewTokenRequest struct {
	LifeMillis int64 `json:"life_millis"`
	Uses       int   `json:"uses"`
}

// NewTokenReply holds a join token. The cluster stores only its hash.
type NewTokenReply struct {
	Token         string `json:"token"`
	ExpiresUnixMS int64  `json:"expires_unix_ms"`
}

// JoinRequest asks to admit a node. It may be repeated with the same id.
type JoinRequest struct {
	RequestID string             `json:"request_id"`
	Token     string             `json:"token"`
	Node      metastore.NodeInfo `json:"node"`
}

// JoinReply holds the data for a new node's identity.
type JoinReply struct {
	Node      metastore.NodeInfo   `json:"node"`
	Cluster   string               `json:"cluster"`
	ClusterID string               `json:"cluster_id"`
	Nodes     []metastore.NodeInfo `json:"nodes"` // the nodes in use, including the new one
	// Compatibility is the cluster's version.
	Compatibility compat.Cluster `json:"compatibility,omitzero"`
	// Fork and Space are set in a fork. See Identity.
	Fork  string `json:"fork,omitempty"`
	Space string `json:"space,omitempty"`
}

// Provision assigns an empty directory to the new node. It records the cluster's version there, so that an incompatible
// release refuses the directory before its first start.
func (r JoinReply) Provision(dir string) error {
	if err := datadir.Provision(dir, r.Identity()); err != nil || r.Compatibility.Active == 0 {
		return err
	}
	return datadir.WriteVersion(dir, r.Compatibility)
}

// Identity is the new node's identity.
func (r JoinReply) Identity() datadir.Identity {
	id := datadir.Identity{Cluster: r.Cluster, ClusterID: r.ClusterID, Node: r.Node.ID, Incarnation: r.Node.Incarnation, Joined: true}
	id.Fork, id.Space, id.JoinedFork = r.Fork, r.Space, r.Fork != ""
	for _, n := range r.Nodes {
		id.Nodes = append(id.Nodes, datadir.IdentityNode{
			ID: n.ID, RaftAddress: n.RaftAddress, FlightAddress: n.FlightAddress, Zone: n.Zone, Alias: n.Alias,
		})
	}
	return id
}

// NewToken creates a join token with the requested lifetime and number of uses. It fails with SQLSTATE 22023 if those
// are out of range, and with 0A000 in a standalone cluster.
func (m *Meta) NewToken(ctx context.Context, r NewTokenRequest) (NewTokenReply, error) {
	if m.founding.Standalone {
		return NewTokenReply{}, sqlstate.New(sqlstate.FeatureNotSupported, "joining the single-node cluster of skein dev").
			WithHint("Found a cluster with skein admin cluster init.")
	}
	snapshot, err := m.Snapshot(ctx)
	if err != nil {
		return NewTokenReply{}, err
	}
	if len(snapshot.Keys) == 0 {
		return NewTokenReply{}, sqlstate.New(sqlstate.CannotConnectNow, "the cluster has no signing key yet").WithHint("Retry in a moment.")
	}
	key := snapshot.Keys[len(snapshot.Keys)-1]
	random := make([]byte, 8+sha256.Size)
	rand.Read(random) // never fails
	now := walltime.Now()
	claims := jointoken.TokenClaims{
		Cluster: m.host.cfg.Cluster, ClusterID: snapshot.ClusterID, Key: key.ID,
		ID: binary.LittleEndian.Uint64(random)>>1 | 1, ExpiresMS: now.UnixMilli() + r.LifeMillis, Nonce: random[8:],
	}
	for _, n := range snapshot.Nodes {
		if s := n.Status(); (s == metastore.NodeActive || s == metastore.NodeDraining) && len(claims.Workers) < 16 {
			claims.Workers = append(claims.Workers, n.FlightAddress)
		}
	}
	text, err := jointoken.Sign(claims, key.Secret)
	if err != nil {
		return NewTokenReply{}, err
	}
	_, err = m.AddToken(ctx, metastore.AddToken{RequestID: uuid.NewString(), UnixMS: now.UnixMilli(), Token: metastore.JoinToken{
		ID: claims.ID, Hash: jointoken.Hash(text), ExpiresUnixMS: claims.ExpiresMS, Uses: r.Uses,
	}})
	if err != nil {
		return NewTokenReply{}, err
	}
	return NewTokenReply{Token: text, ExpiresUnixMS: claims.ExpiresMS}, nil
}

// Join admits a node that presents a token. It fails with SQLSTATE 28000 for a bad token, and with 55000 if the node
// cannot have the requested id or addresses.
func (m *Meta) Join(ctx context.Context, r JoinRequest) (JoinReply, error) {
	claims, err := jointoken.Parse(r.Token)
	if err != nil {
		return JoinReply{}, err
	}
	snapshot := m.Local()
	if !slices.ContainsFunc(snapshot.Keys, func(k catalog.SigningKey) bool { return k.ID == claims.Key }) {
		if snapshot, err = m.Snapshot(ctx); err != nil { // the key may be new
			return JoinReply{}, err
		}
	}
	if claims.Cluster != m.host.cfg.Cluster || claims.ClusterID != snapshot.ClusterID {
		return JoinReply{}, jointoken.Refusal(fmt.Sprintf("belongs to another cluster, %q", claims.Cluster))
	}
	if !jointoken.Verify(r.Token, snapshot.Keys) {
		return JoinReply{}, jointoken.Refusal("was not signed by this cluster")
	}
	if r.Node.Compatibility == compat.Version { // The joining node does not know the cluster's version yet.
		r.Node.Compatibility = snapshot.Compatibility.Announced()
	}
	reply, err := m.RedeemToken(ctx, metastore.RedeemToken{
		RequestID: r.RequestID, ID: claims.ID, Hash: jointoken.Hash(r.Token), UnixMS: walltime.Now().UnixMilli(), Node: r.Node,
	})
	if err != nil {
		return JoinReply{}, err
	}
	if n, ok := m.Local().Node(reply.Node.ID); !ok || n.State != metastore.NodeJoining {
		// This is a retry after the node has run. A second directory for it would lack its votes and log.
		return JoinReply{}, sqlstate.New(sqlstate.ObjectNotInState, "this token has admitted node %d, which has run since", reply.Node.ID).
			WithHint("If its data directory is lost, remove the node and join another with a new token.")
	}
	return m.joinReply(*reply.Node), nil
}

// joinReply describes the cluster to a node that it has admitted.
func (m *Meta) joinReply(node metastore.NodeInfo) JoinReply {
	now, cfg := m.Local(), &m.host.cfg
	return JoinReply{
		Node: node, Cluster: cfg.Cluster, ClusterID: now.ClusterID, Nodes: now.InUse(), Compatibility: now.Compatibility, Fork: cfg.fork, Space: cfg.forkedSpace,
	}
}
