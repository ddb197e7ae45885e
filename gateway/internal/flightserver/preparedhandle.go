package flightserver

import (
	"context"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/engine"
	"skein/internal/base/wire"
	"skein/sqlstate"
)

// preparedHandle is the content of a prepared statement's handle. It belongs to no session.
type preparedHandle struct {
	id string
	engine.Definition
	// binding identifies the parameters that were bound. It is empty before the first DoPut.
	binding string
	// arguments is the recording of these parameters, or empty if they and the text exceed maxInline.
	arguments []byte
	// transaction is the id of the transaction in which the statement was prepared, or empty.
	transaction string
}

func (h *preparedHandle) encode() []byte {
	text := h.Text
	if len(text) > maxInline { // Clients limit the size of a response. Such a text stays on this gateway.
		text = ""
	}
	e := make(encoder, 0, 128+len(text)+len(h.arguments))
	return e.text(h.id).text(text).flag(h.Untyped).number(h.Result).number(h.Parameters).text(h.binding).bytes(h.arguments).text(h.transaction)
}

func decodePreparedHandle(payload []byte) (*preparedHandle, bool) {
	d := wire.NewReader(payload)
	h := &preparedHandle{
		id:         d.Text(),
		Definition: engine.Definition{Text: d.Text(), Untyped: d.Uvarint() != 0, Result: d.Uvarint(), Parameters: d.Uvarint()},
		binding:    d.Text(), arguments: d.Bytes(), transaction: d.Text(),
	}
	return h, d.Done() == nil
}

// binding holds the parameters of one DoPut.
type binding struct {
	id   string
	args arrowconv.Arguments
	recording
}

// preparedStatement is a gateway's cached state of a handle.
type preparedStatement struct {
	engine.Prepared
	// restored says that the state was rebuilt from a handle.
	restored bool

	mu    sync.Mutex
	bound binding // the last one on this gateway
	// sent is the schema of the last parameter stream, and header is its encoding.
	sent   *arrow.Schema
	header []byte
}

// keepPrepared caches a statement whose parameters have the given size.
func (s *preparedService) keepPrepared(ctx context.Context, id string, p *preparedStatement, argumentBytes int) {
	s.prepared.put(id, s.sessions.ClientID(ctx), p, len(p.Text)+argumentBytes)
}

// verifyPrepared checks and decodes a client's handle.
func (s *preparedService) verifyPrepared(ctx context.Context, handle []byte) (*preparedHandle, error) {
	payload, err := s.signer.verify(ctx, forPrepared, handle)
	if err != nil {
		return nil, err
	}
	h, ok := decodePreparedHandle(payload)
	if !ok {
		return nil, unknownHandle(forPrepared).WithHint("Another release issued the handle. Prepare the statement again.")
	}
	return h, nil
}

// openPrepared returns the content of a handle and this gateway's state for it.
func (s *preparedService) openPrepared(ctx context.Context, handle []byte) (*preparedHandle, *preparedStatement, error) {
	h, err := s.verifyPrepared(ctx, handle)
	if err != nil {
		return nil, nil, err
	}
	if p, ok := s.prepared.get(h.id); ok {
		return h, p, nil
	}
	if _, closed := s.closed.get(h.id); closed {
		return nil, nil, unknownHandle(forPrepared).WithHint("The statement was closed. Prepare it again.")
	}
	if h.Text == "" {
		return nil, nil, unknownHandle(forPrepared).WithHint("A statement of more than 1 MiB stays on the gateway that prepared it, until other statements displace it. Prepare it again.")
	}
	p := &preparedStatement{Prepared: engine.Prepared{Definition: h.Definition}, restored: true}
	s.keepPrepared(ctx, h.id, p, 0)
	return h, p, nil
}

// closePrepared makes this gateway refuse a handle. Other gateways still accept it.
func (s *preparedService) closePrepared(id string) {
	s.prepared.take(id)
	s.closed.put(id, "", struct{}{}, 0)
}

// closeOwned closes the statements that this gateway has cached for a client.
func (s *preparedService) closeOwned(client string) {
	for _, id := range s.prepared.takeOwned(client) {
		s.closePrepared(id)
	}
}

// bindingOf returns the parameters of a handle. A client that ignores the handle which DoPut returns gets the
// parameters that were last bound on this gateway. consume means that they are about to be executed.
func (p *preparedStatement) bindingOf(h *preparedHandle, consume bool) (binding, error) {
	p.mu.Lock()
	last := p.bound
	if consume && p.restored {
		// The client's calls may reach several gateways. If its next parameters go to another gateway, these stale ones
		// must not be used instead.
		p.bound = binding{}
	}
	p.mu.Unlock()
	switch {
	case h.binding == "" || h.binding == last.id:
		return last, nil
	case len(h.arguments) == 0:
		return binding{}, sqlstate.New(sqlstate.InvalidParameter, "the parameters of the prepared statement are not on this gateway").
			WithHint("Parameters of more than 1 MiB stay on the gateway that received them. Bind and execute through one gateway, or use bulk ingest.")
	}
	return p.receive(newPlayback(h.arguments))
}
