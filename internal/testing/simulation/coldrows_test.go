package simulation

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/flightproto"
	"skein/internal/proto/consistency"
)

// secretiveWorker tells the sweep of another worker that its replicas hold no objects.
type secretiveWorker struct{ flight.FlightServer }

func (w secretiveWorker) DoAction(action *flight.Action, stream flight.FlightService_DoActionServer) error {
	if action.GetType() == flightproto.ActionConsistency {
		stream = secretiveStream{stream}
	}
	return w.FlightServer.DoAction(action, stream)
}

type secretiveStream struct {
	flight.FlightService_DoActionServer
}

func (s secretiveStream) Send(result *flight.Result) error {
	var reply consistency.Reply
	check(json.Unmarshal(result.GetBody(), &reply))
	if reply.Objects != nil {
		reply.Objects.Held = nil
	}
	return s.FlightService_DoActionServer.Send(&flight.Result{Body: must(json.Marshal(reply))})
}

func TestLostObjectsAreCaught(t *testing.T) {
	set(t, &soleTopics, []topic{coldBank})
	set(t, &wrapWorker, func(server flight.FlightServer) flight.FlightServer { return secretiveWorker{server} })
	lost := func(failure string) bool { return strings.Contains(failure, "lost object") }
	for seed := uint64(1); seed <= 100; seed++ {
		if slices.ContainsFunc(simulate(t, seed, nil).Failures, lost) {
			t.Logf("seed %d finds a lost object", seed)
			return
		}
	}
	t.Error("no seed finds a lost object")
}
