package system

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/gateway/session"
	"skein/internal/exec/aggregate"
	"skein/internal/semantics"
	"skein/sql/bind"
)

// These are those of DuckDB's listings that describe the server.

func fillDuckDBFunctions(s *State, r *rows) {
	add := func(schema, name, kind string, oid int64) *rows {
		return r.row().set("database_oid", strconv.FormatInt(DatabaseOIDFor(false), 10)).set("schema_name", listedSchema(schema)).
			set("function_name", name).set("function_type", kind).set("function_oid", oid).set("internal", schema == ImplicitSchema)
	}
	for _, d := range exec.FunctionDocs() {
		add(ImplicitSchema, d.Name, "scalar", hashOID(d.Name)).set("description", d.Doc)
		for _, alias := range d.Aliases {
			add(ImplicitSchema, alias, "scalar", hashOID(alias)).set("description", d.Doc).set("alias_of", d.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(maps.Collect(aggregate.All()))) {
		add(ImplicitSchema, name, "aggregate", hashOID(name))
	}
	for _, o := range s.usableFunctions() {
		f, kind := o.Function, "macro"
		if f.Set {
			kind = "table_macro"
		}
		names, types := []string{}, []string{}
		for _, p := range f.Params {
			names, types = append(names, p.Name), append(types, declaredDuckDBType(p))
		}
		add(o.Schema, o.Name, kind, s.FunctionOID(o)).set("comment", unlessZero(o.Comment)).set("parameters", names).set("parameter_types", types).
			setText("macro_definition", func() string { return macroDefinition(s, o) })
		if len(f.Results) == 1 && !f.Macro {
			r.set("return_type", declaredDuckDBType(f.Results[0]))
		}
	}
}

// declaredDuckDBType returns the name of a parameter's type or a result's, which for a macro may be ANY.
func declaredDuckDBType(c catalog.Column) string {
	if c.Type.ID() == arrow.NULL {
		return "ANY"
	}
	return bind.DuckDBTypeName(c.Type)
}

func macroDefinition(s *State, o *catalog.Object) string {
	if !o.IsMacro() {
		return skeinText(s).Function(o).Body
	}
	body, _ := semantics.Cut(o.Function.Body.Query)
	if o.Function.Set {
		return body
	}
	return strings.TrimPrefix(body, "SELECT ")
}

func duckDBSettings(s *State) []session.Description {
	if s.Settings == nil {
		return nil
	}
	return session.WithDuckDBSettings(s.Settings())
}

func fillDuckDBSettings(s *State, r *rows) {
	types := map[string]string{"bool": "BOOLEAN", "integer": "BIGINT", "real": "DOUBLE"}
	for _, d := range duckDBSettings(s) {
		kind, scope := types[d.Type], "GLOBAL"
		if kind == "" || d.Unit != "" {
			kind = "VARCHAR"
		}
		if d.Changeable {
			scope = "LOCAL"
		}
		r.row().set("name", d.Name).set("value", d.Value+d.Unit).set("description", d.Doc).set("input_type", kind).set("scope", scope).set("aliases", []string{})
	}
}

func fillDuckDBExtensions(s *State, r *rows) {
	for _, name := range bind.DuckDBExtensions() {
		r.row().set("extension_name", name).set("aliases", []string{}).set("extension_version", s.Version)
	}
}

func fillDatabaseList(_ *State, r *rows) { r.row().set("seq", DatabaseOIDFor(false)) }

// fillDatabaseSize counts the tables that the role may see. Their size is NULL if that of one is unknown.
func fillDatabaseSize(s *State, r *rows) {
	r.row()
	sizes, _ := Sizes(*s)
	if bytes := sizes[DatabaseOIDFor(s.PostgreSQL)]; bytes >= 0 {
		r.set("database_size", binarySize(bytes))
	}
	settings := duckDBSettings(s)
	if at := slices.IndexFunc(settings, func(d session.Description) bool { return d.Name == session.DuckDBMemoryLimit }); at >= 0 && settings[at].Value != "0" {
		r.set("memory_limit", settings[at].Value+settings[at].Unit)
	}
}

// binarySize writes a size as DuckDB does.
func binarySize(bytes int64) string {
	size, text := float64(bytes), fmt.Sprintf("%d bytes", bytes)
	for _, unit := range []string{"KiB", "MiB", "GiB", "TiB", "PiB"} {
		if size /= 1024; size >= 1 {
			text = fmt.Sprintf("%.1f %s", size, unit)
		}
	}
	return text
}

func fillPlatform(_ *State, r *rows) { r.row().set("platform", runtime.GOOS+"_"+runtime.GOARCH) }

func fillLibraryVersion(s *State, r *rows) { r.row().set("library_version", s.Version) }
