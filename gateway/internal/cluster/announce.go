package cluster

import (
	"context"
	"errors"
	"time"

	"skein/gateway/internal/retry"
	"skein/internal/metastore"
	"skein/sqlstate"
)

const (
	announceEvery = metastore.GatewayLife / 8
	// leaveTimeout bounds the last announcement. Without it, the gateway's record expires.
	leaveTimeout = time.Second
)

// errUnannounced keeps a gateway from being ready until it has registered, so that the finalization of an upgrade
// cannot overlook it.
var errUnannounced = errors.New("this gateway has not registered its version with the cluster yet")

// announce keeps the gateway's record in the meta group until ctx ends, and then deletes it.
func (c *Client) announce(ctx context.Context) {
	request := metastore.AnnounceGateway{Gateway: c.self}
	for ctx.Err() == nil {
		err := c.announceOnce(ctx, &request)
		if sqlstate.CodeOf(err) == sqlstate.ObjectNotInState {
			if c.refreshWithin(MetaTimeout, false)(ctx) == nil && c.versionToAnnounce(c.Current().Meta) != request.Gateway.Compatibility {
				continue // The metadata was out of date.
			}
			c.log.Error("the cluster refuses this gateway", "err", err)
			c.refuse(err)
			return
		}
		if err != nil {
			c.log.Debug("announcing this gateway", "err", err)
			retry.Sleep(ctx, retry.Jitter(watchBackoff))
			continue
		}
		c.announced.Store(true)
		c.awaitNextAnnouncement(ctx, request.Gateway.Compatibility)
	}
	request.Stops = true
	if c.announced.Load() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
		defer cancel()
		if err := c.announceOnce(ctx, &request); err != nil {
			c.log.Info("the record of this gateway is left to expire", "err", err)
		}
	}
}

// versionToAnnounce is the gateway's version, or a lower one while the cluster is several versions behind it.
func (c *Client) versionToAnnounce(meta *metastore.MetaSnapshot) int {
	return min(c.self.Compatibility, meta.Compatibility.Announced())
}

// awaitNextAnnouncement waits until the record is due, or until the gateway can announce a higher version.
func (c *Client) awaitNextAnnouncement(ctx context.Context, announced int) {
	ctx, cancel := context.WithTimeout(ctx, retry.Jitter(announceEvery))
	defer cancel()
	if announced == c.self.Compatibility {
		<-ctx.Done()
		return
	}
	_ = c.Await(ctx, func(meta *metastore.MetaSnapshot) (bool, error) { return c.versionToAnnounce(meta) != announced, nil }) // It fails only when ctx ends.
}

// announceOnce sets the version in a request, and sends it.
func (c *Client) announceOnce(ctx context.Context, request *metastore.AnnounceGateway) error {
	ctx, cancel := context.WithTimeout(ctx, MetaTimeout)
	defer cancel()
	if len(c.Current().Meta.Keys) == 0 { // The command must be signed with a key from the metadata.
		if err := c.Refresh(ctx, false); err != nil {
			return err
		}
	}
	request.Gateway.Compatibility = c.versionToAnnounce(c.Current().Meta)
	return c.Meta(ctx, *request, &metastore.TableReply{})
}

// Admitted returns a context that ends if the cluster refuses this gateway's version. Its cause is the refusal.
func (c *Client) Admitted() context.Context { return c.admitted }
