package flightserver

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql/schema_ref"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/gateway/internal/valueset"
	"skein/gateway/system"
)

// refersTo reports whether a request names a table.
func refersTo(ref flightsql.TableRef, t *catalog.Table) bool {
	return t.Name == ref.Table && inCatalog(ref.Catalog) && (ref.DBSchema == nil || *ref.DBSchema == t.Schema)
}

// schemasOf returns the schemas in which a request names a table.
func schemasOf(ref flightsql.TableRef) *valueset.Set {
	if ref.DBSchema == nil {
		return nil
	}
	return valueset.Of(*ref.DBSchema)
}

func (s *metadataService) GetFlightInfoPrimaryKeys(_ context.Context, _ flightsql.TableRef, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	return infoFor(d, schema_ref.PrimaryKeys), nil
}

func (s *metadataService) DoGetPrimaryKeys(ctx context.Context, ref flightsql.TableRef) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	tables, err := s.visibleTables(ctx, schemasOf(ref), valueset.Of(ref.Table))
	if err != nil {
		return nil, nil, fail(ctx, s.engine, err)
	}
	b := array.NewRecordBuilder(memory.DefaultAllocator, schema_ref.PrimaryKeys)
	defer b.Release()
	for _, t := range tables {
		if !refersTo(ref, t) {
			continue
		}
		for i, c := range t.PrimaryKey {
			b.Field(0).(*array.StringBuilder).Append(catalogName)
			b.Field(1).(*array.StringBuilder).Append(t.Schema)
			b.Field(2).(*array.StringBuilder).Append(t.Name)
			b.Field(3).(*array.StringBuilder).Append(t.Columns[c].Name)
			b.Field(4).(*array.Int32Builder).Append(int32(i + 1))
			b.Field(5).(*array.StringBuilder).Append(t.PrimaryKeyName())
		}
	}
	return oneBatch(b.NewRecordBatch())
}

func (s *metadataService) GetFlightInfoExportedKeys(_ context.Context, _ flightsql.TableRef, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	return infoFor(d, schema_ref.ExportedKeys), nil
}

func (s *metadataService) DoGetExportedKeys(ctx context.Context, parent flightsql.TableRef) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	return s.foreignKeys(ctx, &parent, nil)
}

func (s *metadataService) GetFlightInfoImportedKeys(_ context.Context, _ flightsql.TableRef, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	return infoFor(d, schema_ref.ImportedKeys), nil
}

func (s *metadataService) DoGetImportedKeys(ctx context.Context, child flightsql.TableRef) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	return s.foreignKeys(ctx, nil, &child)
}

func (s *metadataService) GetFlightInfoCrossReference(_ context.Context, _ flightsql.CrossTableRef, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	return infoFor(d, schema_ref.CrossReference), nil
}

func (s *metadataService) DoGetCrossReference(ctx context.Context, ref flightsql.CrossTableRef) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	return s.foreignKeys(ctx, &ref.PKRef, &ref.FKRef)
}

// actionRules has the codes that Flight SQL and JDBC use for referential actions.
var actionRules = map[catalog.ReferentialAction]uint8{
	catalog.Cascade: 0, catalog.Restrict: 1, catalog.SetNull: 2, catalog.NoAction: 3, catalog.SetDefault: 4,
}

// foreignKeys lists the columns of the foreign keys between two tables. One of them may be nil, for any table.
// The list is ordered by the parent, then by the child and the name of the key.
func (s *metadataService) foreignKeys(ctx context.Context, parent, child *flightsql.TableRef) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	state, hidden, err := s.catalog(ctx)
	if err != nil {
		return nil, nil, fail(ctx, s.engine, err)
	}
	named, referencesOf := child, state.Meta.ReferencesFrom
	if child == nil {
		named, referencesOf = parent, state.Meta.ReferencesTo
	}
	var references []catalog.Reference
	for _, t := range system.Relations(state, schemasOf(*named), valueset.Of(named.Table)) {
		if refersTo(*named, t) {
			references = append(references, referencesOf(t.ID)...)
		}
	}
	references = slices.DeleteFunc(references, func(r catalog.Reference) bool {
		return r.Hidden || hidden(r.Child) || parent != nil && !refersTo(*parent, r.Parent)
	})
	names := func(r catalog.Reference) []string {
		return []string{r.Parent.Schema, r.Parent.Name, r.Child.Schema, r.Child.Name, r.Key.Name}
	}
	slices.SortFunc(references, func(a, b catalog.Reference) int { return slices.Compare(names(a), names(b)) })
	b := array.NewRecordBuilder(memory.DefaultAllocator, schema_ref.ImportedExportedKeysAndCrossReference)
	defer b.Release()
	for _, r := range references {
		parents := r.ParentOrdinals()
		for i, at := range r.ChildOrdinals() {
			for field, text := range []string{
				catalogName, r.Parent.Schema, r.Parent.Name, r.Parent.Columns[parents[i]].Name,
				catalogName, r.Child.Schema, r.Child.Name, r.Child.Columns[at].Name,
			} {
				b.Field(field).(*array.StringBuilder).Append(text)
			}
			b.Field(8).(*array.Int32Builder).Append(int32(i + 1))
			b.Field(9).(*array.StringBuilder).Append(r.Key.Name)
			b.Field(10).(*array.StringBuilder).Append(r.ParentKeyName())
			b.Field(11).(*array.Uint8Builder).Append(actionRules[r.Key.OnUpdate])
			b.Field(12).(*array.Uint8Builder).Append(actionRules[r.Key.OnDelete])
		}
	}
	return oneBatch(b.NewRecordBatch())
}
