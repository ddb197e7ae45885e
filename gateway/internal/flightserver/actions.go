package flightserver

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/arrowconv"
	"skein/internal/base/signon"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
	"skein/internal/proto/backupproto"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// The actions beyond Flight SQL's, with JSON bodies and results.
const (
	actionBackupSecret  = "skein.backup_secret"  // "" -> "BASE64"
	actionCancelQuery   = "skein.cancel_query"   // {"query_id": "..."} -> {"cancelled": true}
	actionClusterStatus = "skein.cluster_status" // "" -> clusterStatus
	actionDumpCatalog   = "skein.dump_catalog"   // "" -> metastore.MetaSnapshot
)

// clusterStatus is the result of the action skein.cluster_status.
type clusterStatus struct {
	MetadataVersion uint64                      `json:"metadata_version"`
	Queries         []queryStatus               `json:"queries"`
	Workers         []*flightproto.WorkerStatus `json:"workers"`
}

type queryStatus struct {
	ID            string `json:"query_id"`
	User          string `json:"user"`
	Text          string `json:"text"`
	StartedUnixMS int64  `json:"started_unix_ms"`
}

// ListFlights lists the tables, each with the descriptor path that reads it, its schema and its row count.
func (s *Service) ListFlights(_ *flight.Criteria, stream flight.FlightService_ListFlightsServer) error {
	ctx := stream.Context()
	tables, err := s.sql.visibleTables(ctx, nil, nil)
	if err != nil {
		return fail(ctx, s.cfg.Engine, err)
	}
	access, err := s.cfg.Sessions.CachedAccess(ctx, nil)
	if err != nil {
		return fail(ctx, s.cfg.Engine, err)
	}
	snap := s.cfg.Cluster.Current()
	for _, t := range tables {
		rows, bytes := int64(snap.TableSize(t.ID).Rows), int64(snap.TableSize(t.ID).Bytes)
		if t.Kind() == catalog.KindView || access.HidesRows(t) {
			rows, bytes = -1, -1 // unknown
		}
		err := stream.Send(&flight.FlightInfo{
			Schema:           flight.SerializeSchema(coltype.StorageSchema(arrowconv.FixedSchema(t.ArrowSchema())), memory.DefaultAllocator),
			FlightDescriptor: &flight.FlightDescriptor{Type: flight.DescriptorPATH, Path: []string{t.Schema, t.Name}},
			TotalRecords:     rows, TotalBytes: bytes,
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// actionTypes are the supported actions. Flight SQL's action for Substrait plans is not among them.
var actionTypes = []*flight.ActionType{
	{Type: flightsql.CreatePreparedStatementActionType, Description: "prepare a statement"},
	{Type: flightsql.ClosePreparedStatementActionType, Description: "forget a prepared statement"},
	{Type: flightsql.BeginTransactionActionType, Description: "begin a transaction"},
	{Type: flightsql.EndTransactionActionType, Description: "commit or roll back a transaction"},
	{Type: flightsql.BeginSavepointActionType, Description: "set a savepoint"},
	{Type: flightsql.EndSavepointActionType, Description: "release a savepoint, or roll back to it"},
	{Type: flight.CancelFlightInfoActionType, Description: "end the query of a FlightInfo"},
	{Type: flightsql.CancelQueryActionType, Description: "the same for older clients"},
	{Type: flight.RenewFlightEndpointActionType, Description: "keep a result for another while"},
	{Type: flight.SetSessionOptionsActionType, Description: "change settings of the session"},
	{Type: flight.GetSessionOptionsActionType, Description: "tell the session's settings"},
	{Type: flight.CloseSessionActionType, Description: "end the session and drop its temporary tables"},
	{Type: actionBackupSecret, Description: "the secret for the names of encrypted files, for skein backup"},
	{Type: actionCancelQuery, Description: `cancel a running query: {"query_id": "..."}`},
	{Type: actionClusterStatus, Description: "workers, tablets and running queries as JSON"},
	{Type: actionDumpCatalog, Description: "definitions, users and settings as JSON, for skein backup"},
	{Type: archiveproto.ActionPoll, Description: "what has changed since a moment as JSON, for skein backup --follow"},
	{Type: backupproto.ActionMark, Description: "record the progress of a backup, for skein backup"},
	{Type: backupproto.ActionMarkTablets, Description: "record in tablets that a backup has seen their rows, for skein backup"},
	{Type: backupproto.ActionUnchanged, Description: "the tablets of a table without a recent commit, for skein backup"},
	{Type: signon.Action, Description: "the provider of single sign-on as JSON; needs no login"},
}

// ListActions lists the supported actions of Flight and Flight SQL, and Skein's own.
func (s *Service) ListActions(_ *flight.Empty, stream flight.FlightService_ListActionsServer) error {
	for _, a := range actionTypes {
		if err := stream.Send(a); err != nil {
			return err
		}
	}
	return nil
}

// DoAction runs Skein's own actions and passes the others on.
func (s *Service) DoAction(a *flight.Action, stream flight.FlightService_DoActionServer) error {
	switch a.GetType() {
	case flightsql.CreatePreparedStatementActionType, flight.GetSessionOptionsActionType:
		s.cfg.Sessions.OfferToken(stream.Context())
	}
	var result any
	switch a.GetType() {
	case actionCancelQuery:
		var request struct {
			QueryID string `json:"query_id"`
		}
		if err := json.Unmarshal(a.GetBody(), &request); err != nil || request.QueryID == "" {
			return fail(stream.Context(), s.cfg.Engine, sqlstate.New(sqlstate.ProtocolViolation, `the body of %s must be {"query_id": "..."}`, actionCancelQuery))
		}
		cancelled, err := s.cfg.Engine.Cancel(stream.Context(), request.QueryID)
		if err != nil {
			return fail(stream.Context(), s.cfg.Engine, err)
		}
		result = map[string]bool{"cancelled": cancelled}
	case actionBackupSecret:
		var err error
		if result, err = s.cfg.Engine.BackupSecret(stream.Context()); err != nil {
			return fail(stream.Context(), s.cfg.Engine, err)
		}
	case signon.Action:
		result = s.cfg.SignOn
	case actionDumpCatalog:
		var err error
		if result, err = s.cfg.Engine.DumpCatalog(stream.Context()); err != nil {
			return fail(stream.Context(), s.cfg.Engine, err)
		}
	case archiveproto.ActionPoll:
		var err error
		if result, err = withRequest(stream.Context(), a, s.cfg.Engine.PollArchive); err != nil {
			return fail(stream.Context(), s.cfg.Engine, err)
		}
	case backupproto.ActionMark:
		var err error
		if result, err = withRequest(stream.Context(), a, s.cfg.Engine.MarkBackup); err != nil {
			return fail(stream.Context(), s.cfg.Engine, err)
		}
	case backupproto.ActionMarkTablets:
		var err error
		if result, err = withRequest(stream.Context(), a, s.cfg.Engine.MarkTablets); err != nil {
			return fail(stream.Context(), s.cfg.Engine, err)
		}
	case backupproto.ActionUnchanged:
		var err error
		if result, err = withRequest(stream.Context(), a, s.cfg.Engine.UnchangedTablets); err != nil {
			return fail(stream.Context(), s.cfg.Engine, err)
		}
	case actionClusterStatus:
		access, err := s.cfg.Sessions.CachedAccess(stream.Context(), nil)
		if err != nil {
			return fail(stream.Context(), s.cfg.Engine, err)
		}
		result = s.status(stream.Context(), access)
	default:
		return withSQLState(s.FlightServer.DoAction(a, stream))
	}
	body, err := json.Marshal(result)
	if err != nil {
		return fail(stream.Context(), s.cfg.Engine, err)
	}
	return stream.Send(&flight.Result{Body: body})
}

// withRequest decodes the JSON body of an action, and passes it to answer.
func withRequest[Request, Reply any](ctx context.Context, a *flight.Action, answer func(context.Context, Request) (Reply, error)) (any, error) {
	var request Request
	if err := json.Unmarshal(a.GetBody(), &request); err != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "malformed body of %s: %v", a.GetType(), err)
	}
	return answer(ctx, request)
}

func (s *Service) status(ctx context.Context, access metastore.Access) *clusterStatus {
	snap, who := s.cfg.Cluster.Current(), s.cfg.Cluster.Signer.Caller(ctx)
	st := &clusterStatus{MetadataVersion: snap.Version(), Queries: []queryStatus{}, Workers: snap.Status()}
	for i, shared := range st.Workers {
		w := *shared
		internal := func(t flightproto.TabletStatus) bool {
			return metastore.IsInternal(t.Table) || strings.HasPrefix(t.Name, "skein.") // Or a state table, which may be newer than snap.
		}
		w.Tablets, st.Workers[i] = slices.DeleteFunc(slices.Clone(w.Tablets), internal), &w
		for k, tablet := range w.Tablets {
			if !access.Superuser {
				w.Tablets[k] = shownTablet(access, snap.Meta.Relation(tablet.Table), tablet)
			} else if tablet.Name == "" { // It is dropped, and may have been a state table.
				w.Tablets[k].Columns = nil
			}
		}
	}
	for _, q := range s.cfg.Registry.List() {
		st.Queries = append(st.Queries, queryStatus{ID: q.ID, User: q.User, Text: q.TextFor(who), StartedUnixMS: q.Started.UnixMilli()})
	}
	slices.SortFunc(st.Queries, func(a, b queryStatus) int { return int(a.StartedUnixMS - b.StartedUnixMS) })
	return st
}

// shownTablet returns the status of a tablet without the statistics of the rows and columns that a role may not read.
// The table is nil if it is dropped or not published yet.
func shownTablet(access metastore.Access, t *catalog.Table, status flightproto.TabletStatus) flightproto.TabletStatus {
	if t == nil || access.HidesRows(t) {
		return flightproto.TabletStatus{
			Tablet: status.Tablet, Table: status.Table, Name: status.Name, Leader: status.Leader, Applied: status.Applied, Oldest: status.Oldest, Failure: status.Failure,
		}
	}
	if !access.Reads(t) { // Column privileges cannot be applied: the list has no column ids, and may predate an ALTER TABLE.
		status.Columns = nil
	}
	return status
}
