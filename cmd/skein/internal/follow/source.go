package follow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"skein/internal/base/compat"
	"skein/internal/cli/client"
	"skein/internal/proto/archiveproto"
	"skein/sqlstate"
)

// callTimeout bounds a call that moves no rows.
const callTimeout = time.Minute

var errOtherCluster = sqlstate.New(sqlstate.ObjectInUse, "another cluster has taken the address").
	WithHint("Check --addr. A cluster that replaces another may go on in its location after skein restore --take-over.")

// source reaches one cluster through any of its gateways.
type source struct {
	addresses []string
	dial      func(address string) (*client.Client, error)
	calls     calls
	metrics   *metrics
	// cluster is the id that the first connection found. It is set before any other goroutine connects.
	cluster   *string
	preferred atomic.Int64 // an index of addresses, modulo their number
	version   atomic.Int64 // the active one of the cluster, as of the last poll

	session *client.Client // of the rounds, or nil
}

// passes reports whether the archive may get what is behind a gate. Until then, the last release must be able to go on with it.
func (s *source) passes(gate compat.Gate) bool {
	return compat.Cluster{Active: int(s.version.Load())}.Open(gate)
}

// open makes sure that there is a session.
func (s *source) open(ctx context.Context) (err error) {
	if s.session == nil {
		s.session, err = s.connect(ctx)
	}
	return err
}

// close ends the session. The next one logs in again, and begins with another gateway, because one that is cut off from
// the workers still accepts connections.
func (s *source) close() {
	if s.session != nil {
		s.session.Close()
		s.session = nil
		s.preferred.Add(1)
	}
}

// connect returns a new session on the first gateway that works. It is safe for concurrent use.
func (s *source) connect(ctx context.Context) (*client.Client, error) {
	var failures []error
	first := int(s.preferred.Load())
	for i := range s.addresses {
		at := (first + i) % len(s.addresses)
		c, err := s.dial(s.addresses[at])
		if err == nil {
			if err = s.prepare(ctx, c); err == nil {
				s.preferred.Store(int64(at))
				return c, nil
			}
			c.Close()
		}
		failures = append(failures, fmt.Errorf("gateway %s: %w", s.addresses[at], err))
	}
	if !slices.ContainsFunc(failures, func(err error) bool { return !errors.Is(err, errOtherCluster) }) {
		return nil, fatal{errors.Join(failures...)}
	}
	return nil, errors.Join(failures...)
}

// prepare checks the cluster behind a new connection, where the same ids could name other tables.
func (s *source) prepare(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	reply, err := s.pollOn(ctx, c, archiveproto.Request{Follower: "probe", After: 1}) // No chain has that id.
	if err != nil {
		return explainOldRelease(err)
	}
	if s.cluster == nil {
		s.cluster = &reply.Cluster
	}
	return c.OverrideDefaults(ctx)
}

// explainOldRelease replaces the error that a gateway gives for an unknown action.
func explainOldRelease(err error) error {
	if sqlstate.CodeOf(err) != sqlstate.InvalidParameter {
		return err
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "--follow needs a cluster of release 0.5 or later").
		WithHint("Upgrade all nodes, and run skein admin upgrade finalize. Until then, back up without --follow.")
}

// poll sends a request in the open session.
func (s *source) poll(ctx context.Context, request archiveproto.Request) (*archiveproto.Reply, error) {
	return s.pollOn(ctx, s.session, request)
}

func (s *source) pollOn(ctx context.Context, c *client.Client, request archiveproto.Request) (*archiveproto.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	body, err := json.Marshal(request)
	if err == nil {
		body, err = s.calls.poll(ctx, c, body)
	}
	if err != nil {
		return nil, err
	}
	reply := &archiveproto.Reply{}
	if err := json.Unmarshal(body, reply); err != nil {
		return nil, fmt.Errorf("reading the gateway's reply: %w", err)
	}
	if s.cluster != nil && reply.Cluster != *s.cluster {
		return nil, errOtherCluster
	}
	s.metrics.setClock(reply.Now)
	s.version.Store(int64(reply.Version))
	if reply.Lost == "" && (reply.UpTo < request.After || request.WantCatalog && reply.Catalog == nil) {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the gateway's reply does not fit the poll")
	}
	return reply, nil
}
