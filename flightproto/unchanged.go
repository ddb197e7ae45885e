package flightproto

import (
	"context"
	"encoding/json"

	"skein/catalog"
)

const (
	// ActionUnchanged has an UnchangedRequest as JSON for its body, and an UnchangedReply for its result. Release 0.4 lacks it.
	ActionUnchanged = "skein.unchanged"
	// SubjectUnchanged is the subject of that action's authorization envelope.
	SubjectUnchanged = "unchanged"
)

// UnchangedRequest asks which tablets have no commit after one timestamp and up to another, and will never get one.
type UnchangedRequest struct {
	Authorization []byte             `json:"authorization"`
	Tablets       []catalog.TabletID `json:"tablets"`
	After         uint64             `json:"after"`
	UpTo          uint64             `json:"up_to"`
	// Wake asks for an answer that needs no other replica's, at the price of a log entry.
	Wake bool `json:"wake,omitempty"`
	// Marks has the time of a backup's mark for some tablets. Such a tablet counts as changed if it lacks that mark.
	Marks map[catalog.TabletID]uint64 `json:"marks,omitempty"`
}

// UnchangedReply omits the tablets that may have changed, and those that the worker cannot read.
type UnchangedReply struct {
	Unchanged []catalog.TabletID `json:"unchanged,omitempty"`
	// Idle tablets are unchanged if all of their replicas say so.
	Idle []catalog.TabletID `json:"idle,omitempty"`
}

// Unchanged sends ActionUnchanged.
func (c *Conn) Unchanged(ctx context.Context, request UnchangedRequest) (reply UnchangedReply, _ error) {
	body, err := json.Marshal(request)
	if err == nil {
		body, err = c.action(ctx, ActionUnchanged, body)
	}
	if err == nil {
		err = json.Unmarshal(body, &reply)
	}
	return reply, err
}
