package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"skein/flightproto"
	"skein/gateway/internal/retry"
	"skein/internal/base/compat"
	"skein/internal/base/notice"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// allAddresses lists the known workers and the seeds. It omits a worker that a recovery has
// removed, because its metadata is that of another history.
func (c *Client) allAddresses() []string {
	var list []string
	meta := c.Current().Meta
	for _, n := range meta.InUse() {
		list = append(list, n.FlightAddress)
	}
	for _, s := range c.seeds {
		lost := slices.ContainsFunc(meta.Nodes, func(n metastore.NodeInfo) bool { return n.Lost && n.FlightAddress == s })
		if !lost && !slices.Contains(list, s) {
			list = append(list, s)
		}
	}
	return list
}

// addresses lists the workers to ask, likely ones first.
func (c *Client) addresses() []string {
	list := c.workers.withoutWithdrawn(c.Current(), c.allAddresses())
	silent := slices.DeleteFunc(slices.Clone(list), func(addr string) bool { return c.Monitor.silence(addr) == 0 })
	list = slices.DeleteFunc(list, func(addr string) bool { return slices.Contains(silent, addr) })
	if len(list) > 0 { // A hung worker would delay a request that the others can answer.
		silent = slices.DeleteFunc(silent, c.Current().hung)
	}
	return append(c.workers.order(list), silent...)
}

// Responsive lists the workers that answer pings, or all if none does.
func (c *Client) Responsive() []string {
	var list []string
	for _, n := range c.Current().Meta.InUse() {
		if c.Monitor.silence(n.FlightAddress) == 0 {
			list = append(list, n.FlightAddress)
		}
	}
	if list == nil {
		return c.allAddresses()
	}
	return list
}

// InTurn returns at most one of Responsive, for MetaAt. Successive turns give different workers.
func (c *Client) InTurn(turn uint32) []string {
	list := c.workers.withoutWithdrawn(c.Current(), c.Responsive())
	if len(list) == 0 {
		return nil
	}
	return list[turn%uint32(len(list)):][:1]
}

// Meta sends a command to the meta group, trying the workers in turn. A request
// without an id gets one, so that the meta group runs it once. The error is ambiguous (see
// retry.IsAmbiguous) if a worker may have applied the command.
func (c *Client) Meta(ctx context.Context, request metastore.Request, reply any) error {
	return c.MetaAt(ctx, c.addresses(), request, reply)
}

// MetaAt is Meta restricted to the given workers.
func (c *Client) MetaAt(ctx context.Context, addresses []string, request metastore.Request, reply any) error {
	err := c.askInTurn(ctx, addresses, request, reply)
	noteEffect(ctx, request, err)
	return err
}

// askInTurn sends a command to one worker after the other, until one answers.
func (c *Client) askInTurn(ctx context.Context, addresses []string, request metastore.Request, reply any) error {
	command := request.Command()
	body, err := json.Marshal(fenced(ctx, c.stamped(request)))
	if err != nil {
		return fmt.Errorf("encoding %s: %w", command, err)
	}
	last, lost := error(sqlstate.New(sqlstate.CannotConnectNow, "no worker is known")), false
	for i, addr := range addresses {
		envelope, err := c.Signer.authority.SignMeta(gatewayUser) // The envelope of an earlier attempt may have expired.
		if err != nil {
			return err
		}
		conn, err := c.workers.Conn(addr)
		if err != nil {
			last = err
			continue
		}
		resp, err := conn.Meta(ctx, command, body, envelope)
		if err == nil {
			c.Clock.check(c.Current().Meta.NodeAt(addr), resp.GetWallMicros())
			c.Clock.Observe(resp.GetClock())
			if err := json.Unmarshal(resp.GetBody(), reply); err != nil {
				return retry.Ambiguous(fmt.Errorf("decoding the reply to %s: %w", command, err))
			}
			if answer, ok := reply.(*metastore.TableReply); ok && answer.Ended != nil {
				c.log.Warn("history has ended early", "notices", answer.Ended.Notices) // Not every client shows notices.
				notice.From(ctx).Add(answer.Ended.Notices...)
			}
			return nil
		}
		if envelope == nil && sqlstate.CodeOf(err) == sqlstate.InvalidAuthorization && len(c.Current().Meta.Nodes) == 0 &&
			command != metastore.CallSnapshot {
			err = sqlstate.New(sqlstate.CannotConnectNow, "this gateway has not read the cluster's metadata yet").
				WithHint("Check that a majority of the workers is running, and retry.")
		}
		if i == 0 || c.Monitor.silence(addr) == 0 || flightproto.ReasonOf(err) != flightproto.Unavailable {
			last = err // Otherwise keep the earlier worker's error, which may be more specific.
		}
		if ctx.Err() != nil || flightproto.ReasonOf(err) != flightproto.Unavailable {
			break
		}
		lost = lost || !errors.Is(err, compat.ErrMismatch) // an incompatible worker was sent nothing
		if !c.Lease.noQuorum.Load() {                      // Without a quorum every worker fails here, and still serves its tablets.
			c.workers.ReportError(addr, err)
		}
		c.Monitor.RequestStatus() // Its tablets will have new leaders.
	}
	if lost {
		last = retry.Ambiguous(last)
	}
	return fmt.Errorf("asking the meta group to %s: %w", command, last)
}
