package flightproto_test

import (
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/planner"
)

// endingPeer ends each session without an answer, as a worker does with one that it has ended just before the request.
type endingPeer struct{ peer }

func (*endingPeer) DoExchange(stream flight.FlightService_DoExchangeServer) error {
	_, err := stream.Recv()
	return err
}

func TestAnUnreadFetchClaimsItsExchangeAfterALostRequest(t *testing.T) {
	claimed := make(chan string, 1)
	conn := serveFlight(t, &endingPeer{peer{get: func(ticket *pb.Ticket, _ flight.FlightService_DoGetServer) error {
		claimed <- ticket.GetQueryId()
		return nil
	}}})
	cluster := compat.Cluster{Active: int(compat.FetchSessions)}
	stream, err := conn.FetchExchangeIn(t.Context(), cluster, &pb.Ticket{QueryId: "q"}, &planner.Exchange{Schema: publicSchema()})
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	select {
	case id := <-claimed:
		if id != "q" {
			t.Errorf("the DoGet is for query %q", id)
		}
	case <-time.After(time.Minute):
		t.Error("no DoGet has replaced the request")
	}
}
