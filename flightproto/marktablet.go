package flightproto

import (
	"context"
	"encoding/json"

	"skein/internal/schema/roworigin"
)

const (
	// ActionMarkTablet has a MarkTabletRequest as JSON for its body. Its result is all marks of the tablet, as a JSON list.
	// It needs the gate compat.RowOrigins.
	ActionMarkTablet = "skein.mark_tablet"
	// SubjectMarkTablet is the subject of that action's authorization envelope.
	SubjectMarkTablet = "mark tablet"
)

// MarkTabletRequest puts the mark of a backup into the log of the tablet that it names.
type MarkTabletRequest struct {
	Authorization []byte         `json:"authorization"`
	Mark          roworigin.Mark `json:"mark"`
}

// MarkTablet sends ActionMarkTablet.
func (c *Conn) MarkTablet(ctx context.Context, request MarkTabletRequest) (marks []roworigin.Mark, _ error) {
	body, err := json.Marshal(request)
	if err == nil {
		body, err = c.action(ctx, ActionMarkTablet, body)
	}
	if err == nil {
		err = json.Unmarshal(body, &marks)
	}
	return marks, err
}
