package cluster

import (
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/retry"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
)

const (
	// chainsInterval is how often a gateway reads the progress of archives, which makes no metadata version.
	chainsInterval = 10 * time.Second
	// pollTimeout leaves a worker the time to encode the largest catalog.
	pollTimeout = 30 * time.Second
)

// PollArchive answers the poll of a backup's follower. The caller checks the gate and the privileges.
func PollArchive(ctx context.Context, c *Client, r archiveproto.Request) (*archiveproto.Reply, error) {
	reply, err := pollChain(ctx, c, r)
	if err != nil {
		return nil, err
	}
	if reply.Lost == "" {
		upTo := archiveproto.TimestampOf(reply.UpTo)
		c.Clock.AwaitVisible(ctx, upTo)
		if r.After == 0 || r.After == reply.UpTo {
			reply.Written = nil
		} else {
			reply.Written, err = writtenAmong(ctx, c, reply.Written, archiveproto.TimestampOf(r.After), upTo)
			if err != nil {
				return nil, err
			}
		}
	}
	reply.Now, reply.Version = archiveproto.MomentOf(c.Clock.Now()), c.Current().Meta.Compatibility.Active
	return reply, nil
}

// pollChain asks the meta group. Afterwards, Current has every change up to the end of the reply.
func pollChain(ctx context.Context, c *Client, r archiveproto.Request) (*archiveproto.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	poll := metastore.PollChain{
		ID: r.Follower, After: r.After, UpTo: archiveproto.MomentOf(c.Clock.Now()), Archived: r.Archived, Hold: r.Hold, Replaces: r.Replaces, WantCatalog: r.WantCatalog,
	}
	if r.After != 0 && r.Until != 0 {
		poll.UpTo = min(poll.UpTo, r.Until)
	}
	if c.Current().Meta.Compatibility.Open(compat.VerifiedArchives) {
		poll.Verification = r.Verification
	}
	reply := &archiveproto.Reply{}
	if err := c.Meta(ctx, poll, reply); err != nil {
		return nil, err
	}
	return reply, c.Refresh(ctx, false)
}

// writtenAmong is WrittenTables by id. A table whose tablets are gone may have been written.
func writtenAmong(ctx context.Context, c *Client, ids []catalog.TableID, after, upTo uint64) ([]catalog.TableID, error) {
	meta := c.Current().Meta
	var stored []*catalog.Table
	var gone []catalog.TableID
	for _, id := range ids {
		if t, ok := meta.Stored(id); ok {
			stored = append(stored, t)
		} else {
			gone = append(gone, id)
		}
	}
	written, err := WrittenTables(ctx, c, stored, after, upTo)
	written = append(written, gone...)
	slices.Sort(written)
	return written, err
}

// watchChains keeps MetaSnapshot.Chains recent until ctx ends. It sends nothing while there is no chain.
func watchChains(ctx context.Context, c *Client) {
	for retry.Sleep(ctx, chainsInterval); ctx.Err() == nil; retry.Sleep(ctx, chainsInterval) {
		if len(c.Current().Meta.Chains) == 0 {
			continue
		}
		if err := c.replicas.ask(ctx); err != nil {
			c.log.Debug("reading the progress of archives", "err", err)
		}
	}
}
