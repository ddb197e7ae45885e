package flightproto

import (
	"context"
	"encoding/json"

	"skein/catalog"
)

const (
	// ActionMaintain has a Maintenance as JSON for its body, and an empty result.
	ActionMaintain = "skein.maintain"
	// SubjectMaintain is the subject of that action's authorization envelope.
	SubjectMaintain = "maintain"
)

// Maintenance asks a worker to compact or analyze its replica of a tablet.
type Maintenance struct {
	Authorization []byte           `json:"authorization"`
	Table         catalog.TableID  `json:"table"`
	Tablet        catalog.TabletID `json:"tablet"`
	// The replica first catches up with MetadataVersion and with the commits up to Clock.
	MetadataVersion uint64 `json:"metadata_version"`
	Clock           uint64 `json:"clock"`
	Compact         bool   `json:"compact,omitempty"`
	Analyze         bool   `json:"analyze,omitempty"`
	// Forget is the timestamp up to which Compact discards deleted rows, except for open transactions.
	Forget uint64 `json:"forget,omitempty"`
}

// Maintain returns when the worker has done the work.
func (c *Conn) Maintain(ctx context.Context, work Maintenance) error {
	body, err := json.Marshal(work)
	if err == nil {
		_, err = c.action(ctx, ActionMaintain, body)
	}
	return err
}
