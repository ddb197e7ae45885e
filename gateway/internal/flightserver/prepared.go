package flightserver

import (
	"context"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/txn"
	"skein/internal/coltype"
	"skein/planner"
	"skein/sqlstate"
)

// preparedStatement is a statement kept for repeated execution. The text is
// bound anew when the metadata has moved on, so a plan never outlives the
// tables it was made for.
type preparedStatement struct {
	text string

	mu sync.Mutex
	// stmt is nil if the text can only be compiled with the types of its arguments.
	stmt   *compiler.Statement
	args   arrowconv.Arguments // bound last
	caster arrowconv.Caster
	// sent is the schema of the last parameter stream, and header is its encoding.
	sent   *arrow.Schema
	header []byte
}

// CreatePreparedStatement binds a statement and describes its result and
// parameters.
func (s *sqlService) CreatePreparedStatement(ctx context.Context, req flightsql.ActionCreatePreparedStatementRequest) (flightsql.ActionCreatePreparedStatementResult, error) {
	var result flightsql.ActionCreatePreparedStatementResult
	if len(req.GetTransactionId()) > 0 {
		return result, s.fail(ctx, txn.ExplicitUnsupported())
	}
	stmt, err := s.cfg.Compiler.Compile(ctx, req.GetQuery())
	// The JDBC driver cannot bind values without a parameter schema.
	if err != nil && (isJava(ctx) || !s.cfg.Compiler.NeedsArguments(ctx, req.GetQuery(), err)) {
		return result, preparing(s.fail(ctx, err))
	}
	owner, err := s.cfg.Sessions.HandleOwner(ctx)
	if err != nil {
		return result, s.fail(ctx, err)
	}
	handle, err := s.prepared.put(owner, &preparedStatement{text: req.GetQuery(), stmt: stmt})
	if err != nil {
		return result, s.fail(ctx, err)
	}
	result.Handle = []byte(handle)
	if stmt == nil {
		return result, nil
	}
	if stmt.Script == nil || !stmt.Script.SchemaUnknown || isJava(ctx) {
		result.DatasetSchema = stmt.SchemaWithMetadata()
	}
	result.ParameterSchema = coltype.StorageSchema(announced(ctx, stmt.ParameterSchema(), stmt.Bound.ParamUse))
	update := stmt.Result == nil
	result.IsUpdate = &update
	return result, nil
}

// preparing is the status of a statement that cannot be prepared. A construct
// that is not supported is not Unimplemented here: to Python's DBAPI that says
// that the server prepares no statements, so it drops the error and goes on to one
// that means nothing to its user.
func preparing(err error) error {
	st, _ := status.FromError(err)
	if st.Code() != codes.Unimplemented {
		return err
	}
	refused := st.Proto()
	refused.Code = int32(codes.InvalidArgument)
	return status.FromProto(refused).Err()
}

// ClosePreparedStatement forgets a prepared statement.
func (s *sqlService) ClosePreparedStatement(ctx context.Context, req flightsql.ActionClosePreparedStatementRequest) error {
	s.cfg.Sessions.RefreshToken(ctx)
	s.prepared.drop(string(req.GetPreparedStatementHandle()))
	return nil
}

// GetSchemaPreparedStatement answers the schema of the statement's result.
func (s *sqlService) GetSchemaPreparedStatement(ctx context.Context, cmd flightsql.PreparedStatementQuery, _ *flight.FlightDescriptor) (*flight.SchemaResult, error) {
	p, err := s.prepared.get(string(cmd.GetPreparedStatementHandle()))
	if err != nil {
		return nil, s.fail(ctx, err)
	}
	p.mu.Lock()
	stmt, bound := p.stmt, p.args.Sets > 0
	p.mu.Unlock()
	if stmt == nil || bound {
		if stmt, _, err = s.current(ctx, p); err != nil {
			return nil, s.fail(ctx, err)
		}
	}
	return s.schemaResult(ctx, stmt)
}

// GetFlightInfoPreparedStatement plans the statement with the parameters bound
// last, or runs it when it is no query.
func (s *sqlService) GetFlightInfoPreparedStatement(ctx context.Context, cmd flightsql.PreparedStatementQuery, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	info, err := s.executePrepared(ctx, string(cmd.GetPreparedStatementHandle()), d)
	if err != nil {
		return nil, s.fail(ctx, err)
	}
	return info, nil
}

func (s *sqlService) executePrepared(ctx context.Context, handle string, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	p, err := s.prepared.get(handle)
	if err != nil {
		return nil, err
	}
	stmt, args, err := s.current(ctx, p)
	if err != nil {
		return nil, err
	}
	if !stmt.IsQuery {
		return s.updateInfo(ctx, stmt, args, d)
	}
	q, err := s.cfg.Executor.Plan(ctx, stmt, args)
	if err != nil {
		return nil, err
	}
	return s.info(ctx, q, d)
}

// current is withArguments for the arguments that were bound last.
func (s *sqlService) current(ctx context.Context, p *preparedStatement) (*compiler.Statement, [][]*planner.Literal, error) {
	return s.withArguments(ctx, p, arrowconv.Arguments{})
}

// withArguments returns the statement for the current metadata and the types of the
// arguments, and its parameter sets. Empty arguments stand for those bound last.
func (s *sqlService) withArguments(ctx context.Context, p *preparedStatement, args arrowconv.Arguments) (*compiler.Statement, [][]*planner.Literal, error) {
	in, err := s.cfg.Sessions.Scope(ctx)
	if err != nil {
		return nil, nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if args.Sets == 0 {
		args = p.args
	}
	stmt := p.stmt
	switch {
	case stmt == nil:
		if stmt, err = s.cfg.Compiler.CompileFor(ctx, in, p.text, &args, &p.caster); err != nil {
			return nil, nil, err
		}
	case !s.cfg.Compiler.IsCurrent(stmt, in):
		if stmt, err = s.cfg.Compiler.CompileIn(ctx, in, p.text); err != nil {
			return nil, nil, err
		}
		// The client relies on the schemas that it was given. The columns of files may
		// change, though, for drivers that take the schema from each execution.
		followsFiles := stmt.ReadsFiles() && !isJava(ctx)
		if !followsFiles && !stmt.Schema().Equal(p.stmt.Schema()) || !stmt.ParameterSchema().Equal(p.stmt.ParameterSchema()) {
			return nil, nil, sqlstate.New(sqlstate.FeatureNotSupported, "cached plan must not change result type").
				WithHint("a table or file of the statement was changed: prepare it again")
		}
		p.stmt = stmt
	}
	if err := markWidened(ctx, stmt, &args); err != nil {
		return nil, nil, err
	}
	return s.cfg.Compiler.Apply(ctx, stmt, &args, &p.caster)
}

// DoPutPreparedStatementQuery binds parameters to a prepared query.
func (s *sqlService) DoPutPreparedStatementQuery(ctx context.Context, cmd flightsql.PreparedStatementQuery, r flight.MessageReader, _ flight.MetadataWriter) ([]byte, error) {
	handle := cmd.GetPreparedStatementHandle()
	p, err := s.prepared.get(string(handle))
	if err != nil {
		return nil, s.fail(ctx, err)
	}
	args, err := readArguments(r, arrowconv.Arguments{})
	if err != nil {
		return nil, s.fail(ctx, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.args = args
	return handle, nil
}

// DoPutPreparedStatementUpdate runs a prepared statement once for each set of
// parameters sent, all in one transaction, and returns the rows changed.
func (s *sqlService) DoPutPreparedStatementUpdate(ctx context.Context, cmd flightsql.PreparedStatementUpdate, r flight.MessageReader) (int64, error) {
	p, err := s.prepared.get(string(cmd.GetPreparedStatementHandle()))
	if err != nil {
		return 0, s.fail(ctx, err)
	}
	sent, err := readArguments(r, arrowconv.Arguments{})
	if err != nil {
		return 0, s.fail(ctx, err)
	}
	stmt, args, err := s.withArguments(ctx, p, sent)
	if err != nil {
		return 0, s.fail(ctx, err)
	}
	done, err := s.cfg.Executor.Update(ctx, stmt, args)
	if err != nil {
		return 0, s.fail(ctx, err)
	}
	done.Returning.Close()
	return done.Rows, nil
}
