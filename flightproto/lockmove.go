package flightproto

import (
	"context"
	"encoding/json"

	"skein/internal/proto/lockmove"
)

// ActionMoveLocks has a lockmove.Request as JSON for its body, and a lockmove.Reply for its result. Its envelope has the
// subject SubjectKeep. It needs the gate compat.ReroutedWrites.
const ActionMoveLocks = "skein.move_locks"

// MoveLocks sends ActionMoveLocks.
func (c *Conn) MoveLocks(ctx context.Context, request lockmove.Request) (reply lockmove.Reply, _ error) {
	body, err := json.Marshal(request)
	if err == nil {
		body, err = c.action(ctx, ActionMoveLocks, body)
	}
	if err == nil {
		err = json.Unmarshal(body, &reply)
	}
	return reply, err
}
