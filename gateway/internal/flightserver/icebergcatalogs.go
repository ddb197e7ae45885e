package flightserver

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"golang.org/x/sync/errgroup"

	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/txn"
	"skein/internal/files/icebergrest"
	"skein/internal/privilege"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sqlstate"
)

// icebergListing is what an Iceberg catalog adds to a listing.
type icebergListing struct {
	catalog    string
	namespaces []icebergrest.Namespace
}

// icebergCatalogs returns the Iceberg catalogs that the session may read.
func (s *metadataService) icebergCatalogs(ctx context.Context) ([]string, error) {
	names := s.catalogs.Names()
	if len(names) == 0 {
		return nil, nil
	}
	access, err := s.sessions.Access(ctx, txn.Env{})
	if err != nil || access.Files(privilege.Select) != nil {
		return nil, err
	}
	return names, nil
}

// listIceberg lists the Iceberg catalogs that a command asks for. Only the failure of a catalog
// that it names is an error.
func (s *metadataService) listIceberg(ctx context.Context, cmd flightsql.GetDBSchemas, filter icebergrest.Filter) ([]icebergListing, error) {
	names, err := s.icebergCatalogs(ctx)
	if len(names) == 0 {
		return nil, err
	}
	named, limit, pattern := cmd.GetCatalog(), unnamedListingTime, likePattern(cmd.GetDBSchemaFilterPattern())
	filter.Namespace = func(name string) bool { return matches(pattern, name) }
	if named != nil {
		names, limit = slices.DeleteFunc(names, func(name string) bool { return name != *named }), namedListingTime
	} else if isOneName(cmd.GetDBSchemaFilterPattern()) {
		// As in a statement, a schema without a catalog is Skein's own.
		in, err := s.sessions.Scope(ctx, txn.Env{})
		if err != nil || slices.ContainsFunc(s.schemaNames(s.cluster.Current(), in), filter.Namespace) {
			return nil, err
		}
	}
	listings := make([]icebergListing, len(names))
	var group errgroup.Group
	for i, name := range names {
		group.Go(func() error {
			limit := limit
			if named == nil && !isOneName(cmd.GetDBSchemaFilterPattern()) { // This listing includes Skein's own tables, which a slow catalog must not delay.
				limit = s.timeout.limit(name, time.Now())
			}
			bounded, cancel := context.WithTimeoutCause(ctx, limit,
				sqlstate.New(sqlstate.IOError, "the Iceberg catalog %q was not listed within %v", name, limit).WithHint("List one namespace at a time."))
			defer cancel()
			namespaces, err := s.catalogs.List(bounded, name, filter)
			if err != nil && named == nil && ctx.Err() == nil {
				if bounded.Err() != nil {
					s.timeout.exceeded(name, limit, time.Now())
				}
				s.log.Warn("a listing omits an Iceberg catalog", "catalog", name, "err", err)
				return nil
			}
			listings[i] = icebergListing{name, namespaces}
			return err
		})
	}
	return listings, group.Wait()
}

// icebergTables is listIceberg for tables. A search for one bare name finds none, for the reason
// that systemTablesFor gives.
func (s *metadataService) icebergTables(ctx context.Context, cmd flightsql.GetTables) ([]icebergListing, error) {
	name := cmd.GetTableNameFilterPattern()
	if !wantsType(cmd, tableType) || cmd.GetCatalog() == nil && isOneName(name) && !isOneName(cmd.GetDBSchemaFilterPattern()) {
		return nil, nil
	}
	pattern := likePattern(name)
	return s.listIceberg(ctx, cmd, icebergrest.Filter{Table: func(name string) bool { return matches(pattern, name) }, Columns: cmd.GetIncludeSchema()})
}

func isOneName(pattern *string) bool { return pattern != nil && !strings.Contains(*pattern, "%") }

func icebergSchema(t icebergrest.ListedTable) *arrow.Schema {
	for i, f := range t.Columns {
		t.Columns[i].Metadata = arrowconv.ColumnMetadata(f.Type, planner.Origin{})
	}
	return coltype.StorageSchema(arrow.NewSchema(t.Columns, nil))
}
