package cluster

import (
	"context"

	"skein/flightproto"
	"skein/internal/base/compat"
	"skein/sqlstate"
)

// Surveyors lets the workers of a cluster inspect ranges of text files.
type Surveyors struct{ Client *Client }

// Count returns how many workers can do that.
func (s Surveyors) Count() int {
	if snap := s.Client.Current(); snap.Meta.Compatibility.Open(compat.FileRanges) {
		return snap.WorkerCount()
	}
	return 0
}

// Survey signs a request and sends it to the worker of a slot.
func (s Surveyors) Survey(ctx context.Context, slot int, request flightproto.SurveyRequest) ([]byte, error) {
	c := s.Client
	address, err := c.workers.placeSlot(c.Current(), slot)
	if err != nil {
		return nil, err
	}
	request.Authorization, err = c.Signer.Sign(ctx, flightproto.SubjectSurvey)
	if err != nil {
		return nil, err
	}
	conn, err := c.workers.Conn(address)
	if err != nil {
		return nil, err
	}
	result, err := conn.Survey(ctx, request)
	if err != nil && ctx.Err() == nil {
		c.workers.ReportError(address, err)
		// The message may quote the file.
		c.log.Info("a worker has not inspected its range of a file", "worker", address, "sqlstate", sqlstate.CodeOf(err))
	}
	return result, err
}
