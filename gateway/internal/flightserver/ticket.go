package flightserver

import (
	"context"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/engine"
	"skein/gateway/internal/statement"
	"skein/internal/base/walltime"
	"skein/internal/base/wire"
	"skein/planner"
	"skein/sql/bind"
)

// ticketKind says how a gateway gets the rows of a ticket. No kind repeats a write.
type ticketKind uint64

const (
	// ticketQuery holds a read-only query, which any gateway can plan again.
	ticketQuery ticketKind = iota
	// ticketRows holds the result of a statement that has run.
	ticketRows
	// ticketStored names a query or a result that only the issuing gateway has.
	ticketStored
	// ticketOnce is like ticketStored, but can be fetched only once, even after a renewal. It is for rows that a fetch
	// consumes, and for a query that depends on its gateway.
	ticketOnce
)

// ticket is the content of the handle in a TicketStatementQuery.
type ticket struct {
	kind ticketKind
	// id is the query's id. For ticketStored and ticketOnce it is the key in results.planned.
	id      string
	expires time.Time
	renewed bool // it may be fetched more than once

	// The source of a ticketQuery, and the hash that the function meaning must return when the query is planned again.
	text    string
	untyped bool
	meaning uint64
	// stream is the recording of a ticketQuery's parameters or of a ticketRows' result.
	stream []byte
}

func (t *ticket) encode() []byte {
	e := make(encoder, 0, 80+len(t.text)+len(t.stream))
	e = e.number(uint64(t.kind)).text(t.id).number(uint64(t.expires.Unix())).flag(t.renewed)
	return e.text(t.text).flag(t.untyped).number(t.meaning).bytes(t.stream)
}

func decodeTicket(payload []byte) (*ticket, bool) {
	d := wire.NewReader(payload)
	t := &ticket{
		kind: ticketKind(d.Uvarint()), id: d.Text(), expires: time.Unix(int64(d.Uvarint()), 0), renewed: d.Uvarint() != 0,
		text: d.Text(), untyped: d.Uvarint() != 0, meaning: d.Uvarint(), stream: d.Bytes(),
	}
	return t, d.Done() == nil && t.kind <= ticketOnce
}

// selfContained reports whether any gateway can serve the ticket.
func (t *ticket) selfContained() bool { return t.kind == ticketQuery || t.kind == ticketRows }

// source is what a query was planned from.
type source struct {
	stmt    *compiler.Statement
	untyped bool // see engine.Definition
	bound   binding
}

// ticketFor returns the ticket of a planned query. A ticket that is not self-contained has no id yet.
func ticketFor(ctx context.Context, q *statement.Query, from source, inSession bool) *ticket {
	st := from.stmt
	_, settings := st.Bound.Statement.(*bind.Show)
	switch {
	case !runsAnywhere(st.Bound.Statement):
		return &ticket{kind: ticketOnce}
	case q.InTransaction(), settings && inSession, len(st.Text)+from.bound.size > maxInline:
		return &ticket{kind: ticketStored}
	}
	return &ticket{kind: ticketQuery, id: q.ID, text: st.Text, untyped: from.untyped, meaning: meaning(ctx, st), stream: from.bound.encoded}
}

// runsAnywhere reports whether a query calls no function that needs the session, such as currval.
func runsAnywhere(b bind.Statement) bool {
	switch b := b.(type) {
	case *bind.Query:
		return !planner.NeedsSession(b.Node)
	case *bind.Explain:
		return !b.Analyze || runsAnywhere(b.Statement)
	case *bind.Show:
		return true
	}
	return false
}

// meaning hashes the result schema and every setting that affects how a text and its parameters are interpreted.
func meaning(ctx context.Context, st *compiler.Statement) uint64 {
	return encoder(nil).number(engine.Fingerprint(st.Schema())).text(st.Scope.Key + st.Prepared()).flag(len(st.Params()) > 0 && isJava(ctx)).hash()
}

// issue signs a ticket that is valid for HandleTTL from now.
func (s *results) issue(ctx context.Context, t *ticket) (*flight.Ticket, error) {
	t.expires = walltime.Now().Add(s.ttl + time.Second) // the encoding rounds down
	packed, err := flightsql.CreateStatementQueryTicket(s.signer.sign(ctx, forQuery, t.encode()))
	return &flight.Ticket{Ticket: packed}, err
}

// verifyTicket checks and decodes the handle in a client's ticket.
func (s *results) verifyTicket(ctx context.Context, handle []byte) (*ticket, error) {
	payload, err := s.signer.verify(ctx, forQuery, handle)
	if err != nil {
		return nil, err
	}
	t, ok := decodeTicket(payload)
	if !ok {
		return nil, unknownHandle(forQuery).WithHint("Another release issued the ticket. Run the query again.")
	}
	return t, nil
}

// ticketState is the state that a gateway caches for a self-contained ticket.
type ticketState int

const (
	ticketSpent ticketState = iota + 1 // fetched or cancelled
	ticketRenewed
)

// checkTicket refuses a self-contained ticket that has expired, or that was fetched or cancelled on this gateway.
func (s *results) checkTicket(t *ticket) error {
	switch state, _ := s.tickets.get(t.id); {
	case state == ticketSpent:
		return unknownHandle(forQuery).WithHint("The result was fetched or cancelled.")
	case state == ticketRenewed: // The client may still use the ticket that it had before.
		t.renewed = true
	case walltime.Now().After(t.expires):
		return unknownHandle(forQuery).WithHint("A result must be fetched within %s.", s.ttl)
	}
	return nil
}

// spendTicket makes this gateway refuse a self-contained ticket. It returns the query that
// was cached for it, or nil.
func (s *results) spendTicket(t *ticket) *statement.Query {
	s.tickets.put(t.id, "", ticketSpent, 0)
	q, _ := s.queries.take(t.id)
	return q
}

// notStored is the error for a ticket that is not self-contained and not known here.
func (s *results) notStored() error {
	return unknownHandle(forQuery).WithHint("This result can be fetched once, within %s, and only from the gateway that described it. "+
		"It depends on a session or transaction, or needs a ticket of more than 1 MiB.", s.ttl)
}

// renewTicket extends the life of a ticket and returns its replacement.
func (s *results) renewTicket(ctx context.Context, handle []byte) (*flight.Ticket, error) {
	t, err := s.verifyTicket(ctx, handle)
	if err != nil {
		return nil, err
	}
	if t.selfContained() {
		if err := s.checkTicket(t); err != nil {
			return nil, err
		}
		t.renewed = true
		s.tickets.put(t.id, "", ticketRenewed, 0)
	} else if q, err := s.planned.get(t.id); err != nil {
		return nil, s.notStored()
	} else if t.kind == ticketStored {
		q.Retain()
	}
	return s.issue(ctx, t)
}
