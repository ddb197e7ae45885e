package app

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/metastore"
)

type countedResults struct {
	flight.FlightService_DoActionServer
	sent int
}

func (c *countedResults) Send(*flight.Result) error {
	c.sent++
	return nil
}

func TestWaitingFounderDoesNotAnswerForTheQuorum(t *testing.T) {
	server := &bootstrapServer{command: metastore.CallSnapshot, answer: &metastore.MetaSnapshot{}}
	for body, answers := range map[string]int{`{"stale":true}`: 1, `{}`: 0, `{"known":5,"delta":true}`: 0, `{`: 0} {
		request, err := flightproto.Encode(&pb.MetaRequest{Command: metastore.CallSnapshot, Body: []byte(body)}, flightproto.MaxMessageBytes)
		if err != nil {
			t.Fatal(err)
		}
		var results countedResults
		err = server.DoAction(&flight.Action{Type: flightproto.ActionMeta, Body: request}, &results)
		if results.sent != answers || (err == nil) != (answers == 1) {
			t.Errorf("%s: %d answers and error %v, want %d answers", body, results.sent, err, answers)
		}
	}
}
