package flightproto

import (
	"context"
	"encoding/json"

	"skein/internal/proto/consistency"
)

const (
	// ActionConsistency has a consistency.Request as JSON for its body, and a consistency.Reply for its result. It needs the
	// gate compat.ConsistencyChecks.
	ActionConsistency = "skein.consistency"
	// SubjectConsistency is the subject of that action's authorization envelope.
	SubjectConsistency = "consistency"
)

// Consistency sends ActionConsistency.
func (c *Conn) Consistency(ctx context.Context, request consistency.Request) (reply consistency.Reply, _ error) {
	body, err := json.Marshal(request)
	if err == nil {
		body, err = c.action(ctx, ActionConsistency, body)
	}
	if err == nil {
		err = json.Unmarshal(body, &reply)
	}
	return reply, err
}
