package iceberg

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/google/uuid"

	"skein/internal/files/store"
	"skein/internal/files/writer"
	"skein/planner"
	"skein/sqlstate"
)

const (
	writtenVersion = 2
	dataFolder     = "data/"
	// firstPartitionID is the least id of a partition field.
	firstPartitionID = 1000
)

// Target names the table of an Append, and says how to write it.
type Target struct {
	Folder  string
	Catalog CatalogTable // if not nil, in place of Folder
	// PartitionBy are ordinals of the query's columns. Transforms has the transform of each.
	PartitionBy []int
	Transforms  []string
	// Overwrite removes the table's rows in the same snapshot.
	Overwrite bool

	pinned *metadata // empty for no table
}

// Pin makes the write fail if the table's rows change from now on. Call it before binding a query that may read the table.
func (to *Target) Pin(ctx context.Context, s *store.Store) (err error) {
	a := &Append{store: s, to: *to, name: to.Folder}
	if to.Catalog != nil {
		to.pinned, err = a.fromCatalog(ctx)
	} else {
		a.folder, err = s.Resolve(asFolder(to.Folder))
		if err == nil {
			to.pinned, _, err = a.latest(ctx)
		}
	}
	if to.pinned == nil {
		to.pinned = &metadata{}
	}
	return err
}

// Append adds the rows of a query to a table, which it creates if there is none.
type Append struct {
	// Rows yields the table's columns, and then the value of each partition field.
	Rows planner.Node
	// PartitionBy are the ordinals of those values. The data files omit them.
	PartitionBy []int
	// Fields are the Parquet fields of the data files.
	Fields []writer.Field

	store  *store.Store
	to     Target
	name   string // for errors
	folder string
	// base is the table that the rows are converted for. If exists is false, it is new and not stored yet.
	base            *metadata
	exists          bool
	schema          *schema
	spec            *spec
	partitionSchema []object // the Avro fields of the spec
}

// BeginAppend checks that rows with the columns of a schema can be added to a table. It writes no file.
func BeginAppend(ctx context.Context, s *store.Store, to Target, rows planner.Node, columns *arrow.Schema) (_ *Append, err error) {
	for _, f := range columns.Fields() {
		if len(columns.FieldIndices(f.Name)) > 1 {
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "the result has two columns named %q", f.Name).WithHint("Give one of them an alias.")
		}
	}
	a := &Append{store: s, to: to}
	if to.Catalog != nil {
		err = a.beginInCatalog(ctx, rows, columns)
	} else {
		err = a.beginInFolder(ctx, columns)
	}
	if err != nil {
		return nil, err
	}
	if to.pinned != nil && len(a.base.Snapshots) > 0 && !reflect.DeepEqual(to.pinned.CurrentSnapshot, a.base.CurrentSnapshot) {
		return nil, a.overtaken()
	}
	if err := a.shape(rows, columns); err != nil {
		return nil, err
	}
	var have, want []string
	for _, f := range a.spec.Fields {
		if f.Transform != void {
			have = append(have, f.Transform+"("+a.schema.Fields[a.sourceOf(f)].Name+")")
		}
	}
	for i, column := range to.PartitionBy {
		want = append(want, to.Transforms[i]+"("+columns.Field(column).Name+")")
	}
	if len(want) > 0 && !slices.Equal(have, want) {
		return nil, sqlstate.New(sqlstate.InvalidParameter, "partition_by is %q, but the Iceberg table %s is partitioned by %q", want, a.name, have).
			WithHint("Omit partition_by. The table's own partitions are used.")
	}
	return a, nil
}

func (a *Append) beginInFolder(ctx context.Context, columns *arrow.Schema) (err error) {
	a.folder, err = a.store.Resolve(asFolder(a.to.Folder))
	if err != nil {
		return err
	}
	a.name = a.folder
	a.base, _, err = a.latest(ctx)
	a.exists = a.base != nil
	if err == nil && !a.exists {
		if err = a.checkEmpty(ctx); err == nil {
			a.base, err = a.newTable(columns)
		}
	}
	return err
}

// DataFolder is the folder for the data files.
func (a *Append) DataFolder() string { return a.folder + dataFolder }

// DataFileName returns the name of a statement's nth data file. id has 12 hexadecimal digits.
func DataFileName(n int, id string) string { return fmt.Sprintf("%05d-%s.parquet", n, id) }

// UniqueDataFileName is DataFileName for writers that do not coordinate. A statement's names share a prefix, by which
// an object store can list them.
func UniqueDataFileName(id string) string { return id + "-" + uuid.NewString() + ".parquet" }

// UniqueDataFiles returns the glob for the results of UniqueDataFileName.
func UniqueDataFiles(id string) string { return id + "-*.parquet" }

// ownFile matches the files that an Append writes, relative to the table's folder.
var ownFile = regexp.MustCompile(`^(data/(.*/)?(\d{5}-[0-9a-f]{12}|[0-9a-f]{12}-[0-9a-f-]{36})\.parquet|metadata/([^/]*\.avro|v\d+\.metadata\.json|version-hint\.text))$`)

// checkEmpty keeps a new table from taking over a folder. It allows the files of a failed or
// concurrent Append.
func (a *Append) checkEmpty(ctx context.Context) error {
	return a.store.Walk(ctx, a.folder, "**", func(e store.Entry) error {
		if name := strings.TrimPrefix(e.URL, a.folder); ownFile.MatchString(name) || strings.HasPrefix(path.Base(name), ".") {
			return nil
		}
		return sqlstate.New(sqlstate.DuplicateFile, "the folder %s is neither empty nor an Iceberg table", a.folder).
			WithDetail("It has %s.", e.URL).WithHint("Name an empty folder.")
	})
}

// latest returns the current metadata and its version, or nil if there is no table. It refuses a table for which
// creating vN.metadata.json would not be a correct commit.
func (a *Append) latest(ctx context.Context) (*metadata, int64, error) {
	hinted, err := a.store.Exists(ctx, a.folder+metadataFolder+hintName)
	if err != nil {
		return nil, 0, err
	}
	versions, _, err := listVersions(ctx, a.store, a.folder)
	if err != nil || len(versions) == 0 && !hinted {
		return nil, 0, err
	}
	refuse := func(format string, args ...any) *sqlstate.Error {
		return unsupported(a.folder, "appending to an Iceberg table %s", fmt.Sprintf(format, args...))
	}
	if i := slices.IndexFunc(versions, func(v version) bool { return !v.byRename }); i >= 0 {
		return nil, 0, refuse("that a catalog owns").WithDetail("A catalog has written %s, and would not see the commit.", path.Base(versions[i].URL)).
			WithHint("Write to another folder, or to iceberg://catalog/namespace/table.")
	}
	file, err := currentFile(ctx, a.store, a.folder, nil)
	if err != nil {
		return nil, 0, err
	}
	m, err := readMetadata(ctx, a.store, file)
	if err != nil {
		return nil, 0, err
	}
	var number int64
	fmt.Sscanf(path.Base(file.URL), "v%d", &number) // The name is checked below.
	location, _ := a.store.Resolve(asFolder(storePath(m.Location)))
	switch codec := m.Properties["write.metadata.compression-codec"]; {
	case file.URL != a.versionURL(number) || codec != "" && !strings.EqualFold(codec, "none"):
		// Two writers could commit one version under different names.
		return nil, 0, refuse("with compressed or renamed metadata files")
	case location != a.folder:
		return nil, 0, refuse("that was moved or copied").WithDetail("Its location is %s.", m.Location).WithHint("Copy its rows to a new table.")
	}
	return m, number, a.checkWritable(m)
}

// checkWritable refuses a table that needs other files than an Append writes.
func (a *Append) checkWritable(m *metadata) error {
	if m.FormatVersion != writtenVersion {
		return unsupported(a.name, "appending to an Iceberg table of format version %d", m.FormatVersion)
	}
	for _, name := range []string{"write.data.path", "write.metadata.path", "write.folder-storage.path", "write.object-storage.path"} {
		if m.Properties[name] != "" {
			return unsupported(a.name, "appending to an Iceberg table with the property %s", name)
		}
	}
	return nil
}

func (a *Append) versionURL(number int64) string {
	return fmt.Sprintf("%s%sv%d.metadata.json", a.folder, metadataFolder, number)
}

// defaults returns the schema and the partition spec of new files.
func (m *metadata) defaults() (*schema, *spec, error) {
	s, err := m.schema(m.CurrentSchema)
	if err != nil {
		return nil, nil, err
	}
	p, err := m.spec(m.DefaultSpec)
	return s, p, err
}

// newTable returns the metadata of a table without snapshots.
func (a *Append) newTable(columns *arrow.Schema) (*metadata, error) {
	var lastID int32
	fields, err := newFields("", columns.Fields(), &lastID)
	if err != nil {
		return nil, err
	}
	p := spec{Fields: []partitionField{}}
	for i, column := range a.to.PartitionBy {
		f, transform := fields[column], a.to.Transforms[i]
		if kind, _, _ := strings.Cut(transform, "["); kind != identity {
			f.Name += "_" + kind
			for columns.HasField(f.Name) { // Only an identity partition may have a column's name.
				f.Name += "_"
			}
		}
		p.Fields = append(p.Fields, partitionField{f.ID, firstPartitionID + int32(i), f.Name, transform})
	}
	text, err := json.Marshal(map[string]any{
		"format-version": writtenVersion, "table-uuid": uuid.NewString(), "location": strings.TrimSuffix(a.folder, "/"),
		"last-sequence-number": 0, "last-updated-ms": time.Now().UnixMilli(), "last-column-id": lastID,
		"schemas": []schema{{Type: "struct", Fields: fields}}, "current-schema-id": 0,
		"partition-specs": []spec{p}, "default-spec-id": 0, "last-partition-id": firstPartitionID + len(p.Fields) - 1,
		"sort-orders": json.RawMessage(`[{"order-id": 0, "fields": []}]`), "default-sort-order-id": 0,
		"properties": struct{}{},
	})
	if err != nil {
		return nil, err
	}
	return parseMetadata(a.name, text)
}
