package flightserver

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"

	"skein/flightproto"
	"skein/gateway/internal/engine"
)

// sqlService is the flightsql.Server. Each of its parts serves the calls of one subject.
type sqlService struct {
	*statementService
	*preparedService
	*pollService
	*results
	*transactionService
	*sessionService
	*metadataService
	unimplemented
}

// unimplemented refuses the calls that no other part serves. Its methods are embedded one level deeper, so the other
// parts' methods take precedence.
type unimplemented struct{ flightsql.BaseServer }

func newSQLService(cfg *Config) *sqlService {
	signer := newSigner(cfg.Cluster)
	results := newResults(cfg, signer)
	prepared := newPreparedService(cfg, signer, results)
	metadata := &metadataService{engine: cfg.Engine, cluster: cfg.Cluster, sessions: cfg.Sessions, catalogs: cfg.Catalogs, log: cfg.Logger}
	metadata.info = newSqlInfo(cfg)
	return &sqlService{
		statementService:   &statementService{engine: cfg.Engine, results: results},
		preparedService:    prepared,
		pollService:        newPollService(cfg, results, prepared),
		results:            results,
		transactionService: &transactionService{engine: cfg.Engine},
		sessionService:     &sessionService{engine: cfg.Engine, sessions: cfg.Sessions, prepared: prepared},
		metadataService:    metadata,
	}
}

// fail reports the error of a call to the engine, and makes a gRPC status of it. It returns nil for nil.
func fail(ctx context.Context, e *engine.Engine, err error) error {
	return flightproto.ToStatus(e.Report(ctx, err))
}
