package worker

import (
	"context"
	"encoding/json"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/cpusched"
	"skein/internal/files/reader"
	"skein/planner"
	"skein/sqlstate"
)

// surveyAction answers skein.survey. The store checks the file against this worker's roots.
func (s *Server) surveyAction(ctx context.Context, body []byte) ([][]byte, error) {
	var request flightproto.SurveyRequest
	if json.Unmarshal(body, &request) != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the body of %s is not a range of a file", flightproto.ActionSurvey)
	}
	claims, err := s.auth.claims(ctx, flightproto.SubjectSurvey, request.Authorization)
	if err != nil {
		return nil, err
	}
	if len(request.Task) == 0 {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the body of %s has no task", flightproto.ActionSurvey)
	}
	schema, err := surveySchema(request.Schema)
	if err != nil {
		return nil, err
	}
	select {
	case s.surveys <- struct{}{}:
		defer func() { <-s.surveys }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	ctx = s.cfg.Scheduler.NewTask(cpusched.Priority{User: userOf(claims, 0)}).Attach(ctx)
	planned := &planner.File{URL: string(request.URL), Size: request.Size, Version: string(request.Version)}
	file, err := new(sharedFile).open(ctx, s.cfg.Files, planned)
	if err != nil {
		return nil, err
	}
	result, err := reader.Survey(ctx, file, schema, request.Task, s.cfg.Parallelism/len(s.surveys))
	return [][]byte{result}, err
}

func surveySchema(encoded []byte) (*arrow.Schema, error) {
	if encoded == nil {
		return nil, nil
	}
	var schema pb.Schema
	if err := flightproto.Decode(encoded, &schema, flightproto.MaxMessageBytes); err != nil {
		return nil, err
	}
	return flightproto.DecodeSchema(&schema)
}
