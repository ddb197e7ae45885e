package cluster

import (
	"context"
	"time"

	"skein/internal/metastore"
)

// keyOverlap is how long a replaced key stays valid. It covers the lifetime of the envelopes signed with that key,
// including by gateways that receive the new key late.
const keyOverlap = envelopeLife + time.Hour

// RotateKey makes the cluster sign with a new key.
func (c *Client) RotateKey(ctx context.Context) error {
	request := metastore.AddKey{
		Secret: metastore.NewSecret(), Unix: c.Clock.Wall().UnixMilli(), Keep: keyOverlap.Milliseconds(),
	}
	var reply metastore.TableReply
	if err := c.Meta(ctx, request, &reply); err != nil {
		return err
	}
	c.log.Info("the key that authorizations are signed with was replaced", "metadata_version", reply.Version)
	return c.Refresh(ctx, false)
}
