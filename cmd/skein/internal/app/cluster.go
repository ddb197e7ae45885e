package app

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/internal/base/clocksync"
	"skein/internal/base/compat"
	"skein/internal/cli/config"
	"skein/internal/metastore"
	"skein/internal/metastore/jointoken"
	"skein/internal/proto/vitals"
	"skein/sqlstate"
)

// requestTimeout bounds one request to a worker, from a command-line tool or during startup.
const requestTimeout = 5 * time.Second

// operator is the user as whom command-line tools send requests.
const operator = "operator"

// Found provisions a worker's data directory as an initial member of a new cluster. The initial members are those in
// the settings, or else the worker alone. clusterID may be "".
func Found(c config.Worker, clusterID string) (consensus.Identity, error) {
	members := peers(c.Members)
	node := catalog.NodeID(cmp.Or(c.NodeID, 1))
	if len(members) == 0 {
		self, _ := c.Self()
		if self.Raft == "" || self.Flight == "" {
			return consensus.Identity{}, errors.New("give the worker's addresses with --raft and --flight, or all founders with --members")
		}
		members = map[catalog.NodeID]consensus.Peer{node: {RaftAddress: self.Raft, FlightAddress: self.Flight}}
	}
	id, err := consensus.Founder(cmp.Or(c.Cluster, config.DefaultCluster), clusterID, node, members)
	if err != nil {
		return id, err
	}
	for i := range id.Nodes {
		if id.Nodes[i].ID == node {
			id.Nodes[i].Zone = c.Zone
		}
	}
	if err := consensus.Provision(c.Data, id); err != nil {
		return id, err
	}
	return consensus.ReadIdentity(c.Data)
}

func peers(members []config.Member) map[catalog.NodeID]consensus.Peer {
	list := make(map[catalog.NodeID]consensus.Peer, len(members))
	for _, m := range members {
		list[catalog.NodeID(m.ID)] = consensus.Peer{RaftAddress: m.Raft, FlightAddress: m.Flight}
	}
	return list
}

// NewToken asks the worker at an address for a join token.
func NewToken(ctx context.Context, tools config.NodeTools, worker string, life time.Duration, uses int, logger *slog.Logger) (consensus.NewTokenReply, error) {
	var reply consensus.NewTokenReply
	a, err := newAsker(tools.NodeTLS, 0, tools.ClusterSecret, logger)
	if err != nil {
		return reply, err
	}
	request := consensus.NewTokenRequest{LifeMillis: life.Milliseconds(), Uses: uses}
	return reply, a.ask(ctx, worker, consensus.MetaNewToken, request, &reply)
}

// ChangeUsers runs a user-management command on the worker at an address. This is how the first user is created.
func ChangeUsers(ctx context.Context, tools config.NodeTools, worker, command string, request any, logger *slog.Logger) error {
	a, err := newAsker(tools.NodeTLS, 0, tools.ClusterSecret, logger)
	if err != nil {
		return err
	}
	return a.ask(ctx, worker, command, request, &metastore.TableReply{})
}

// Join admits a worker to the cluster of a token, and provisions its data directory. It is safe to retry after a
// failure.
func Join(ctx context.Context, c config.Worker, token string, logger *slog.Logger) (consensus.Identity, error) {
	claims, err := jointoken.Parse(token)
	if err != nil {
		return consensus.Identity{}, err
	}
	id, err := consensus.ReadIdentity(c.Data)
	if err == nil {
		return id, fmt.Errorf("%s is that of %s already", c.Data, id)
	} else if !errors.Is(err, consensus.ErrNotProvisioned) {
		return id, err
	}
	self, _ := c.Self()
	if self.Raft == "" || self.Flight == "" {
		return id, errors.New("give the worker's addresses, as the others reach them, with --raft and --flight or --advertise")
	}
	if err := c.CheckPlaintext(self.Raft, self.Flight); err != nil {
		return id, err
	}
	a, err := newAsker(c.NodeTLS, c.NodeID, c.ClusterSecret, logger)
	if err != nil && c.NodeID == 0 { // With the workers' shared certificate, the cluster assigns the id.
		a, err = newAsker(c.NodeTLS, unassigned, c.ClusterSecret, logger)
	}
	if err != nil {
		return id, err
	}
	// The request id is deterministic, so a retry succeeds even if a lost response has consumed the token. It depends
	// on the release, so that another release does not get this release's refusal.
	request := uuid.NewSHA1(uuid.NameSpaceOID, []byte(token+"\n"+self.Raft+"\n"+self.Flight+"\n"+c.Zone+"\n"+strconv.Itoa(compat.Version))).String()
	var reply consensus.JoinReply
	err = errors.New("the token names no worker")
	for _, address := range claims.Workers {
		err = a.ask(ctx, address, consensus.MetaJoin, consensus.JoinRequest{RequestID: request, Token: token, Node: metastore.NodeInfo{
			ID: catalog.NodeID(c.NodeID), RaftAddress: self.Raft, FlightAddress: self.Flight, Zone: c.Zone, Incarnation: uuid.NewString(), Compatibility: compat.Version,
		}}, &reply)
		if rejection := (*sqlstate.Error)(nil); err == nil || errors.As(err, &rejection) && flightproto.ReasonOf(err) != flightproto.Unavailable {
			break
		}
	}
	if err != nil {
		return id, fmt.Errorf("joining cluster %q: %w", claims.Cluster, err)
	}
	return reply.Identity(), reply.Provision(c.Data)
}

// metaClient sends meta commands to workers from a process that runs no gateway or worker yet.
type metaClient struct {
	tls       *nodeTLS
	secret    string
	authority *flightproto.Authority
}

func newAsker(c config.NodeTLS, node uint64, secret string, logger *slog.Logger) (*metaClient, error) {
	t, err := openNodeTLS(c, node, logger)
	if err != nil {
		return nil, err
	}
	none := func() []catalog.SigningKey { return nil }
	return &metaClient{t, secret, flightproto.NewAuthority(none, secret, time.Now)}, nil
}

// ask runs a meta command on the worker at an address. If the cluster has no secret, the signing key comes from its
// metadata.
func (a *metaClient) ask(ctx context.Context, address, command string, request, reply any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	authority := a.authority
	if a.secret == "" && command != metastore.CallSnapshot && command != consensus.MetaJoin && command != callVacancy {
		var snapshot metastore.MetaSnapshot
		if err := a.ask(ctx, address, metastore.CallSnapshot, metastore.RequestWithoutTables(), &snapshot); err != nil {
			return err
		}
		authority = flightproto.NewAuthority(func() []catalog.SigningKey { return snapshot.Keys }, "", time.Now)
	}
	body, err := json.Marshal(request)
	if err != nil {
		return fmt.Errorf("encoding %s: %w", command, err)
	}
	answer, err := askMeta(ctx, a.tls, authority, address, command, body)
	if err != nil {
		return fmt.Errorf("asking the worker at %s: %w", address, err)
	}
	if err := json.Unmarshal(answer, reply); err != nil {
		return fmt.Errorf("decoding the reply to %s: %w", command, err)
	}
	return nil
}

// mayHaveExpired reports whether a worker may have refused an envelope for its age. One whose clock is not set asks for a retry.
func mayHaveExpired(err error) bool {
	code := sqlstate.CodeOf(err)
	return code == sqlstate.InsufficientPrivilege || code == sqlstate.CannotConnectNow
}

// askMeta runs a meta command on the worker at an address, over a new connection.
func askMeta(ctx context.Context, t *nodeTLS, authority *flightproto.Authority, address, command string, body []byte) (answer []byte, err error) {
	conn, err := flightproto.Dial(address, t.dialOptions(func(string) catalog.NodeID { return 0 })...)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	send := func(authority *flightproto.Authority, command string, body []byte) ([]byte, error) {
		envelope, err := authority.SignMeta(operator)
		if err != nil {
			return nil, err
		}
		response, err := conn.Meta(ctx, command, body, envelope)
		return response.GetBody(), err
	}
	answer, err = send(authority, command, body)
	if !mayHaveExpired(err) {
		return answer, err
	}
	// The envelope has expired if this machine's clock is behind the worker's. A ping succeeds all the same, and has the worker's time.
	pong, pingErr := send(authority, metastore.CallVersion, []byte(vitals.PingRequest))
	reply, _ := vitals.Decode(pong, 0) // Without a clock in it, the first error stands.
	if pingErr != nil || reply.Clock == nil {
		return nil, err
	}
	now := reply.Clock.Wall
	if now().Sub(authority.Now()) < clocksync.Tolerance {
		return nil, err
	}
	return send(authority.WithClocks(now, now), command, body)
}
