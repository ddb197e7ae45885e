package transport

import (
	"context"

	"skein/catalog"
)

// NoticeLink carries the frames of package sleep to one node, at its current address. It has a connection of its own, so
// bulk loads do not delay its heartbeats. Release 0.4 closes a connection at such a frame. One goroutine uses it.
type NoticeLink struct {
	link link
	node catalog.NodeID
}

// NoticeLink returns a link that connects when there is something to send. The caller must Close it.
func (t *Transport) NoticeLink(ctx context.Context, node catalog.NodeID) *NoticeLink {
	return &NoticeLink{link: link{transport: t, ctx: ctx}, node: node}
}

// Send sends a frame for the peer's Config.Notices. It reports false if the peer is unreachable.
func (n *NoticeLink) Send(frame []byte) bool {
	l := &n.link
	if address := l.transport.book.Address(n.node); address != l.address {
		l.Close()
		n.link = link{transport: l.transport, ctx: l.ctx, address: address}
	}
	return l.address != "" && !l.transport.halted.Load() && l.send(func(c *connection) error {
		return c.send(frameNotices, len(frame), func(to []byte) (int, error) { return copy(to, frame), nil })
	})
}

// Close closes the connection.
func (n *NoticeLink) Close() { n.link.Close() }
