package system

import (
	"fmt"
	"time"
)

// This file has the checks of skein.health that describe the gateway that answers.

// GatewayLoad is what holds up the statements of a gateway.
type GatewayLoad struct {
	// Waiting is the length of the admission queue. Its first query has Waited so long for the setting named Limit.
	Waiting int
	Waited  time.Duration
	Limit   string
	// Disconnected counts the Flight clients that hold locks without a connection. Each has Grace to reconnect.
	Disconnected int
	Grace        time.Duration
}

// longQueueWait is the wait from which a queue is more than a burst.
const longQueueWait = time.Second

func (s healthChecker) checkAdmission() finding {
	load := s.Load
	if load.Waiting == 0 {
		return finding{statusOK, 0, "No query waits for admission on this gateway.", ""}
	}
	f := finding{statusOK, load.Waiting, fmt.Sprintf("%s in this gateway's admission queue, for up to %s. Running queries have used up %s.",
		counted(load.Waiting, "query waits", "queries wait"), load.Waited.Round(100*time.Millisecond), load.Limit), ""}
	if load.Waited >= longQueueWait {
		f.status, f.hint = statusWarning, "skein.queries lists them. Cancel some, use another gateway, or raise "+load.Limit+"."
	}
	return f
}

func (s healthChecker) checkClients() finding {
	n := s.Load.Disconnected
	if n == 0 {
		return finding{statusOK, 0, "No disconnected client of this gateway is known to hold locks.", ""}
	}
	return finding{statusWarning, n, counted(n, "disconnected client holds", "disconnected clients hold") + " locks or a snapshot.",
		fmt.Sprintf("This gateway releases them unless the client reconnects within %s.", s.Load.Grace)}
}
