package flightserver

import (
	"context"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/flight"
	pb "github.com/apache/arrow-go/v18/arrow/flight/gen/flight"

	"skein/gateway/internal/engine"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/session"
	"skein/sqlstate"
)

// The session options that Flight SQL defines, which are not Skein settings.
const (
	catalogOption = "catalog"
	schemaOption  = "schema"
)

// sessionService serves the actions of sessions.
type sessionService struct {
	engine   *engine.Engine
	sessions *sessionctx.Manager
	prepared *preparedService
}

// SetSessionOptions changes settings, "catalog" and "schema" among them. It makes
// a session for a client that has none, whose token comes with the answer.
func (s *sessionService) SetSessionOptions(ctx context.Context, req *flight.SetSessionOptionsRequest) (*flight.SetSessionOptionsResult, error) {
	opened, err := s.engine.Session(ctx)
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	failed := make(map[string]*flight.SetSessionOptionsResultError)
	for name, value := range req.GetSessionOptions() {
		if err := s.changeOption(ctx, opened, name, value); err != nil {
			failed[name] = &flight.SetSessionOptionsResultError{Value: optionError(err)}
		}
	}
	return &flight.SetSessionOptionsResult{Errors: failed}, nil
}

// changeOption is SET for a session option.
func (s *sessionService) changeOption(ctx context.Context, in *session.Session, name string, value *flight.SessionOptionValue) error {
	if strings.EqualFold(name, session.IsolationSetting) {
		if found, err := s.engine.SetIsolation(ctx, in, value.GetStringValue()); found {
			return err
		}
	}
	values, err := optionTexts(value)
	if err != nil {
		return err
	}
	switch {
	case name == catalogOption:
		if len(values) > 0 && (len(values) > 1 || values[0] != catalogName) {
			return sqlstate.New(sqlstate.InvalidParameter, "the catalog is %q", catalogName)
		}
		return nil
	case name == schemaOption && len(values) > 1:
		return sqlstate.New(sqlstate.InvalidParameter, "schema %q does not exist", values)
	case name == schemaOption && len(values) == 1:
		return s.engine.SetSchema(ctx, in, values[0])
	case name == schemaOption:
		name = "search_path"
	}
	return s.engine.Set(ctx, in, name, values)
}

// optionTexts are the values of an option, nil for one that is to be reset.
func optionTexts(value *flight.SessionOptionValue) ([]string, error) {
	switch v := value.GetOptionValue().(type) {
	case nil:
		return nil, nil
	case *pb.SessionOptionValue_StringValue:
		return []string{v.StringValue}, nil
	case *pb.SessionOptionValue_BoolValue:
		return []string{strconv.FormatBool(v.BoolValue)}, nil
	case *pb.SessionOptionValue_Int64Value:
		return []string{strconv.FormatInt(v.Int64Value, 10)}, nil
	case *pb.SessionOptionValue_DoubleValue:
		return []string{strconv.FormatFloat(v.DoubleValue, 'g', -1, 64)}, nil
	case *pb.SessionOptionValue_StringListValue_:
		return append([]string{}, v.StringListValue.GetValues()...), nil
	}
	return nil, sqlstate.New(sqlstate.InvalidParameter, "a session option cannot be a %T", value.GetOptionValue())
}

func optionError(err error) pb.SetSessionOptionsResult_ErrorValue {
	switch sqlstate.CodeOf(err) {
	case sqlstate.UndefinedObject:
		return flight.SetSessionOptionsResultErrorInvalidName
	case sqlstate.InvalidParameter:
		return flight.SetSessionOptionsResultErrorInvalidValue
	}
	return flight.SetSessionOptionsResultErrorError
}

// GetSessionOptions lists the settings. It also works for a client without a session.
func (s *sessionService) GetSessionOptions(ctx context.Context, _ *flight.GetSessionOptionsRequest) (*flight.GetSessionOptionsResult, error) {
	settings, current, err := s.engine.Settings(ctx)
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	values := map[string]any{catalogOption: catalogName, schemaOption: current}
	for _, v := range settings.All() {
		values[v.Name] = v.Value
	}
	values["search_path"] = settings.SearchPath
	values["skein.direct_endpoints"] = settings.Direct
	options, err := flight.NewSessionOptionValues(values)
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	return &flight.GetSessionOptionsResult{SessionOptions: options}, nil
}

// CloseSession ends the session, its handles and temporary tables. A client
// without one has nothing to close.
func (s *sessionService) CloseSession(ctx context.Context, _ *flight.CloseSessionRequest) (*flight.CloseSessionResult, error) {
	s.prepared.closeOwned(s.sessions.ClientID(ctx))
	if err := s.sessions.End(ctx); err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	return &flight.CloseSessionResult{Status: flight.CloseSessionResultClosed}, nil
}
