package flightproto

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
)

// MaxLookupBytes bounds the request of a lookup, and the row in its response. Both must fit into a ticket.
const MaxLookupBytes = wire.MaxTicketBytes / 2

// LocalLookups is how a worker serves lookups to callers in its own process.
type LocalLookups interface {
	// LookUp answers the lookup of a ticket, which it does not modify.
	LookUp(ctx context.Context, ticket *pb.Ticket) (*pb.LookupResponse, error)
}

// LookUp reads the row that a ticket's Lookup names. Like Pull, it reuses an idle session.
func (c *Conn) LookUp(ctx context.Context, ticket *pb.Ticket) (*pb.LookupResponse, error) {
	if local, ok := c.local.(LocalLookups); ok {
		response, err := local.LookUp(remoteContext{ctx}, ticket)
		if err != nil {
			return nil, c.failed(wire.ToStatus(err))
		}
		return response, nil
	}
	p, err := c.pullInSession(ctx, ticket, &StreamSchema{})
	if err != nil {
		return nil, err
	}
	defer p.Close()
	rows, err := p.Next()
	if rows != nil {
		rows.Release()
	}
	if err == nil && (rows != nil || p.lookup == nil) {
		err = wire.Malformed("worker %s has answered a lookup as a query", c.address)
	}
	return p.lookup, err
}

// AnswerLookup sends the response to a lookup that came in a session.
func AnswerLookup(to flight.DataStreamWriter, query string, response *pb.LookupResponse) error {
	end, err := endOfPull(&pb.PullEnd{QueryId: query, Lookup: response}, nil)
	if err != nil {
		return err
	}
	return to.Send(&flight.FlightData{AppMetadata: end})
}
