package flightproto

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sqlstate"
)

// pullOf names the one exchange that the authorization of a client's ticket is for.
func pullOf(t *pb.Ticket) string { return fmt.Sprintf("%d/%d", t.GetFragment(), t.GetExchange()) }

// ClientTicket makes the ticket with which a client pulls one exchange directly from a worker, until the claims
// expire. Its authorization allows nothing else: with the query's own authorization, a client could start fragments.
// The subject of the claims is set to the ticket's query. Errors are those of Sign and Encode.
func (a *Authority) ClientTicket(t *pb.Ticket, c Claims) ([]byte, error) {
	t.Client = true
	c.Subject, c.Pull = t.GetQueryId(), pullOf(t)
	var err error
	t.Authorization, err = a.Sign(c)
	if err != nil {
		return nil, err
	}
	return wire.Encode(t, wire.MaxTicketBytes)
}

// VerifyTicket checks the authorization of a client's or a node's ticket, and returns its claims. It fails like Verify.
func (a *Authority) VerifyTicket(t *pb.Ticket) (*Claims, error) {
	if t.GetClient() {
		return a.verify(t.GetQueryId(), pullOf(t), t.GetAuthorization())
	}
	return a.Verify(t.GetQueryId(), t.GetAuthorization())
}

// ExchangeStream returns the encoded schema of an exchange's stream. It uses sent, which is serialized as in a
// FlightInfo, if there is one, and otherwise the exchange's own schema.
func ExchangeStream(x *planner.Exchange, sent []byte) (*StreamSchema, error) {
	if len(sent) == 0 {
		return NewExchangeSchema(x), nil
	}
	schema, err := ReadSchema(sent)
	if err != nil {
		return nil, wire.Malformed("exchange %d: its stream's schema: %v", x.ID, err)
	}
	same := x.Public && schema.NumFields() == x.Schema.NumFields()
	for i := 0; same && i < schema.NumFields(); i++ {
		same = arrow.TypeEqual(schema.Field(i).Type, coltype.StorageType(x.Schema.Field(i).Type))
	}
	if !same {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the stream of exchange %d is declared as %s, but its rows are %s", x.ID, schema, x.Schema)
	}
	return NewStreamSchema(schema), nil
}
