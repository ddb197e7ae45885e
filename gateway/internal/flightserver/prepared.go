package flightserver

import (
	"context"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/engine"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/bind"
)

// preparedService serves prepared statements. Their handles are self-contained, so it only caches their state.
type preparedService struct {
	engine   *engine.Engine
	sessions *sessionctx.Manager
	signer   *signer
	results  *results

	// By the ids in the handles.
	prepared *cache[*preparedStatement]
	closed   *cache[struct{}]
}

func newPreparedService(cfg *Config, signer *signer, results *results) *preparedService {
	return &preparedService{
		engine: cfg.Engine, sessions: cfg.Sessions, signer: signer, results: results,
		prepared: newCache[*preparedStatement](cfg.MaxHandles, cfg.MaxPrepared, cfg.HandleTTL),
		closed:   newCache[struct{}](cfg.MaxHandles, 0, cfg.HandleTTL),
	}
}

// CreatePreparedStatement binds a statement and describes its result and
// parameters.
func (s *preparedService) CreatePreparedStatement(ctx context.Context, req flightsql.ActionCreatePreparedStatementRequest) (flightsql.ActionCreatePreparedStatementResult, error) {
	var result flightsql.ActionCreatePreparedStatementResult
	tx, err := s.engine.Transaction(ctx, string(req.GetTransactionId()))
	if err != nil {
		return result, fail(ctx, s.engine, err)
	}
	p := &preparedStatement{Prepared: engine.Prepared{Definition: engine.Definition{Text: req.GetQuery()}}}
	stmt, err := s.engine.Prepare(ctx, tx, &p.Prepared, driver{})
	if err != nil {
		return result, prepareError(fail(ctx, s.engine, err))
	}
	h := &preparedHandle{id: cluster.NewID(), Definition: p.Definition, transaction: string(req.GetTransactionId())}
	s.keepPrepared(ctx, h.id, p, 0)
	result.Handle = s.signer.sign(ctx, forPrepared, h.encode())
	if stmt == nil {
		return result, nil
	}
	if stmt.Script == nil || !stmt.Script.SchemaUnknown || isJava(ctx) {
		result.DatasetSchema = markEffect(stmt.SchemaWithMetadata(), stmt)
	}
	parameters := announcedParameters(ctx, stmt.ParameterSchema(), stmt.Bound.ParamUse)
	result.ParameterSchema = coltype.StorageSchema(arrowconv.FixedSchema(parameters))
	if mayHaveNotices(stmt) {
		// The reply to an update has no schema, and ADBC hides the dataset schema.
		result.ParameterSchema = notice.Attach(result.ParameterSchema, stmt.Notices())
	}
	update := stmt.Result == nil
	// ADBC sends what it knows to be an update through DoPut, whose reply has no notices.
	if !update || !isADBC(ctx) || !mayHaveNotices(stmt) && stmt.Script == nil {
		result.IsUpdate = &update
	}
	return result, nil
}

// mayHaveNotices reports whether the execution of a statement can add notices.
func mayHaveNotices(stmt *compiler.Statement) bool {
	_, undrops := stmt.Bound.Statement.(*bind.UndropTable)
	vacuum, _ := stmt.Bound.Statement.(*bind.Vacuum)
	guesses := stmt.ReadsFiles() || stmt.Bound.DefersSurvey
	return stmt.RunsRoutines() || undrops || vacuum != nil && vacuum.Compact || stmt.WarnsOfAccess() || guesses || len(stmt.Notices()) > 0
}

func isADBC(ctx context.Context) bool {
	return slices.ContainsFunc(metadata.ValueFromIncomingContext(ctx, "user-agent"), func(agent string) bool { return strings.Contains(agent, "ADBC") })
}

// prepareError converts the status of a statement that cannot be prepared. It replaces Unimplemented with
// InvalidArgument, because Python's DBAPI takes Unimplemented to mean that the server has no prepared statements. It
// would then discard this error, and fail later with a confusing one.
func prepareError(err error) error {
	st, _ := status.FromError(err)
	if st.Code() != codes.Unimplemented {
		return err
	}
	refused := st.Proto()
	refused.Code = int32(codes.InvalidArgument)
	return status.FromProto(refused).Err()
}

// ClosePreparedStatement closes a prepared statement. An unknown handle is not an error.
func (s *preparedService) ClosePreparedStatement(ctx context.Context, req flightsql.ActionClosePreparedStatementRequest) error {
	s.sessions.RefreshToken(ctx)
	if h, err := s.verifyPrepared(ctx, req.GetPreparedStatementHandle()); err == nil {
		s.closePrepared(h.id)
	}
	return nil
}

// GetSchemaPreparedStatement returns the schema of the statement's result.
func (s *preparedService) GetSchemaPreparedStatement(ctx context.Context, cmd flightsql.PreparedStatementQuery, _ *flight.FlightDescriptor) (*flight.SchemaResult, error) {
	h, p, err := s.openPrepared(ctx, cmd.GetPreparedStatementHandle())
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	tx, err := s.engine.PreparedIn(ctx, h.transaction)
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	bound, err := p.bindingOf(h, false)
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	stmt, err := s.engine.Describe(ctx, tx, &p.Prepared, bound.args, driver{})
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	return schemaResult(ctx, s.engine, stmt)
}

// GetFlightInfoPreparedStatement plans the statement with the parameters of its handle, or runs it if it is not a
// query.
func (s *preparedService) GetFlightInfoPreparedStatement(ctx context.Context, cmd flightsql.PreparedStatementQuery, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	tx, from, args, err := s.resolvePrepared(ctx, cmd.GetPreparedStatementHandle())
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	info, err := s.results.execute(ctx, tx, from, args, d)
	return info, fail(ctx, s.engine, err)
}

// resolvePrepared returns the transaction, the statement and the parameter sets of a handle, for one execution.
func (s *preparedService) resolvePrepared(ctx context.Context, handle []byte) (*txn.Transaction, source, [][]*planner.Literal, error) {
	h, p, err := s.openPrepared(ctx, handle)
	var tx *txn.Transaction
	if err == nil {
		tx, err = s.engine.PreparedIn(ctx, h.transaction)
	}
	if err != nil {
		return nil, source{}, nil, err
	}
	bound, err := p.bindingOf(h, true)
	if err != nil {
		return nil, source{}, nil, err
	}
	stmt, args, err := s.engine.Bind(ctx, tx, &p.Prepared, bound.args, driver{})
	return tx, source{stmt: stmt, untyped: p.Untyped, bound: bound}, args, err
}

// DoPutPreparedStatementUpdate runs a prepared statement once for each set of
// parameters sent, all in one transaction, and returns the rows changed. Without
// parameters it uses those of the handle.
func (s *preparedService) DoPutPreparedStatementUpdate(ctx context.Context, cmd flightsql.PreparedStatementUpdate, r flight.MessageReader) (int64, error) {
	h, p, err := s.openPrepared(ctx, cmd.GetPreparedStatementHandle())
	if err != nil {
		return 0, fail(ctx, s.engine, err)
	}
	tx, err := s.engine.PreparedIn(ctx, h.transaction)
	if err != nil {
		return 0, fail(ctx, s.engine, err)
	}
	var sent binding
	sent.args, err = readArguments(r, sent.args)
	if err == nil && sent.args.Columns == nil {
		sent, err = p.bindingOf(h, true)
	}
	if err != nil {
		return 0, fail(ctx, s.engine, err)
	}
	stmt, args, err := s.engine.Bind(ctx, tx, &p.Prepared, sent.args, driver{})
	if err != nil {
		return 0, fail(ctx, s.engine, err)
	}
	rows, err := s.engine.KeepingNotices(ctx, p.Notices(), func(ctx context.Context) (int64, error) {
		return s.engine.Update(ctx, tx, stmt, args)
	})
	if err != nil {
		return 0, fail(ctx, s.engine, err)
	}
	return rows, nil
}
