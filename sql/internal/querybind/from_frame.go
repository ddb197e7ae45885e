package querybind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/bindenv"
)

// frameSchema qualifies the data frames that the client of an embedded server offers. No user can create such a schema.
const frameSchema = "pg_frame"

// readsFrame reports whether a name is that of a frame. A definition cannot read one, because it outlasts the statement.
func (b *FileBinder) readsFrame(r *pgquery.RangeVar) bool {
	return r.Schemaname == frameSchema && b.names.view == nil && b.names.Env.Files.Reader != nil
}

// frame binds a frame. It has the columns of a temporary table with the same data, and needs no privilege.
func (b *FileBinder) frame(r *pgquery.RangeVar) (*Source, error) {
	opened, err := b.openFiles(b.names.Env.Files.Reader, bindenv.FileRequest{Function: frameSchema, Format: "frame", Paths: []string{r.Relname}})
	if err != nil {
		return nil, b.WithLocation(err, r.Location)
	}
	b.Opened = append(b.Opened, opened)
	t := &catalog.Table{Schema: frameSchema, Name: r.Relname, Temporary: new(catalog.Temporary)}
	scan := &planner.Scan{Table: t, Files: opened.set}
	rel := &Relation{Alias: t.Name, Location: r.Location}
	for i, f := range opened.schema.Fields() {
		arrowType, _ := f.Metadata.GetValue("arrow_type")
		t.Columns = append(t.Columns, catalog.Column{Name: f.Name, Type: f.Type, Nullable: f.Nullable, ArrowType: arrowType})
		t.Columns[i].Declared.Integer = f.Metadata.FindKey("integers") >= 0
		scan.Projection, rel.Columns = append(scan.Projection, i), append(rel.Columns, tableColumn(t, i))
	}
	if err := b.names.ApplyAlias(rel, r.Alias); err != nil {
		return nil, err
	}
	return &Source{scan, &Scope{[]*Relation{rel}, rel.Columns}, len(t.Columns)}, nil
}
