package querybind

import (
	"path"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/privilege"
	"skein/internal/schema/formerfiles"
	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
	"skein/sqlstate"
)

// FileBinder binds the FROM entries that read files, and remembers which files it has opened.
type FileBinder struct {
	*syntax.Reporter
	// Opened are the files of the scans that were bound. Known are those of an earlier binding, which are not opened again.
	Opened, Known []OpenedFiles
	// Scans counts those scans.
	Scans int

	viewTime *time.Time // of the AS OF SYSTEM TIME after the view that is being bound, or nil

	history *HistoryBinder
	session Session
	names   *Resolver
	scalar  *ExprBinder
	types   *typecheck.Checker
}

// fileCall returns the call of a FROM entry that reads files, or nil.
func fileCall(r *pgquery.RangeFunction) *pgquery.FuncCall {
	if len(r.GetFunctions()) != 1 {
		return nil
	}
	call := r.Functions[0].GetList().GetItems()[0].GetFuncCall()
	if name := syntax.Strings(call.GetFuncname()); len(name) != 1 || parse.FileFormat(name[0]) == "" {
		return nil
	}
	return call
}

// fileFunction binds a call of a function such as read_parquet in FROM.
func (b *FileBinder) fileFunction(r *pgquery.RangeFunction, call *pgquery.FuncCall, format string) (*Source, error) {
	name := syntax.Strings(call.Funcname)[0]
	switch {
	case r.Ordinality:
		return nil, b.Unsupported(call.Location, "%s WITH ORDINALITY", name).WithHint("Workers read the rows in no fixed order.")
	case len(r.Coldeflist) > 0 || len(r.Functions[0].GetList().GetItems()[1].GetList().GetItems()) > 0:
		return nil, b.Unsupported(call.Location, "a column definition list for %s", name).
			WithHint("Use the options `names` and `types`, as in types => 'zip text, n bigint'.")
	}
	if err := b.OnlyFields(call, "funcname", "args"); err != nil {
		return nil, err
	}
	request := bindenv.FileRequest{Function: name, Format: format}
	var at *pgquery.Node
	for i, arg := range call.Args {
		option, value := namedArgument(arg)
		if (option == "") != (i == 0) {
			return nil, b.fileUsage(name, syntax.Location(arg))
		}
		if isLake(request) && option == parse.AsOfArgument || request.Format == "iceberg" && strings.ToLower(option) == "snapshot_from_timestamp" {
			if at != nil {
				return nil, b.twoTimes(value)
			}
			at = value
			continue
		}
		given, err := b.fileArgument(value, name, i == 0)
		switch {
		case err != nil:
			return nil, err
		case i == 0:
			request.Paths = given.Values
		default:
			given.Name = strings.ToLower(option)
			request.Options = append(request.Options, given)
		}
	}
	if len(request.Paths) == 0 {
		return nil, b.fileUsage(name, call.Location)
	}
	// As in DuckDB, FROM 'sales.csv' has the name sales.
	if stem, _, _ := strings.Cut(path.Base(request.Paths[0]), "."); request.Format == "auto" && stem != "" {
		name = strings.ToLower(stem)
	}
	return b.source(request, at, &Relation{Alias: name, Location: call.Location}, r.Alias)
}

// source makes files a FROM entry. at is the time of a lake table, or nil.
func (b *FileBinder) source(r bindenv.FileRequest, at *pgquery.Node, rel *Relation, alias *pgquery.Alias) (*Source, error) {
	if err := b.setTime(&r, at, rel.Location); err != nil {
		return nil, err
	}
	scan, err := b.ScanFiles(r, rel.Location)
	if err != nil {
		return nil, err
	}
	if b.lacksFilename(r, scan) {
		return b.filenameSource(r, rel, alias)
	}
	node := planner.Node(scan)
	if isLake(r) && b.names.view != nil {
		if node, err = b.storedColumns(scan, rel.Location); err != nil {
			return nil, err
		}
	}
	out := &Output{Node: node, Fields: node.Schema().Fields()}
	if !isLake(r) {
		for _, at := range scan.Projection {
			c := &scan.Table.Columns[at]
			out.traits = append(out.traits, typecheck.ArrowTraits(c.Type, c.ArrowType))
		}
	}
	return b.names.subquery(out, rel, alias)
}

func (b *FileBinder) fileUsage(function string, location int32) error {
	if format := parse.FileFormat(function); format == "delta" || format == "iceberg" {
		return b.ErrorAt(sqlstate.UndefinedFunction, location, "%s takes the path of a table, and then named options", function).
			WithHint("For example, read_delta('/data/a', version => 3) or read_iceberg('/data/b', snapshot => 123).")
	}
	return b.ErrorAt(sqlstate.UndefinedFunction, location, "%s takes a path or an array of paths, and then named options", function).
		WithHint("For example, %s(ARRAY['/data/a', '/data/b'], hive => false).", function)
}

// namedArgument splits name => value, and DuckDB's name = value. The name of another
// argument is empty.
func namedArgument(n *pgquery.Node) (name string, value *pgquery.Node) {
	if named := n.GetNamedArgExpr(); named != nil {
		return named.Name, named.Arg
	}
	e := n.GetAExpr()
	if left := e.GetLexpr().GetColumnRef().GetFields(); len(left) == 1 && e.Kind == pgquery.A_Expr_Kind_AEXPR_OP && syntax.Strings(e.Name)[0] == "=" {
		return left[0].GetString_().GetSval(), e.Rexpr
	}
	// The grammar reads null = 'x' and true = 'y' as comparisons with constants.
	if left := e.GetLexpr().GetAConst(); left != nil && syntax.Strings(e.Name)[0] == "=" {
		switch {
		case left.Isnull:
			return "null", e.Rexpr
		case left.GetBoolval() != nil:
			return strconv.FormatBool(left.GetBoolval().Boolval), e.Rexpr
		}
	}
	return "", n
}

// OpenedFiles is the catalog's answer to a FileRequest.
type OpenedFiles struct {
	request bindenv.FileRequest
	set     *planner.FileSet
	schema  *arrow.Schema
}

func (b *FileBinder) openFiles(files bindenv.FileCatalog, r bindenv.FileRequest) (OpenedFiles, error) {
	for _, known := range b.Known {
		if reflect.DeepEqual(known.request, r) {
			return known, nil
		}
	}
	set, schema, err := files.Files(b.names.Ctx, r)
	return OpenedFiles{r, set, schema}, err
}

// ScanFiles returns a scan of all columns of the files that a request names.
func (b *FileBinder) ScanFiles(r bindenv.FileRequest, location int32) (*planner.Scan, error) {
	files := b.names.Env.Files.Reader
	if files == nil {
		return nil, b.Unsupported(location, "reading files without a gateway")
	}
	if err := b.names.Require(nil, privilege.Select, location); err != nil {
		return nil, err
	}
	r.Zone, r.PostgreSQL = b.session.Zone, b.Semantics.Has(semantics.PostgresCopy) && r.Columns != nil
	if !isLake(r) {
		r.PreserveNames, r.DuckDB = b.Follows(semantics.PreserveNames), b.Follows(semantics.DuckDBFiles)
	}
	r.DateOrder = b.dateOrder(r)
	r.NestedLists = r.DuckDB && r.Columns != nil && b.IsOpen(compat.NestedFileTypes)
	asRelease05 := b.ReadsFilesAsRelease05()
	if r.DuckDB && r.Columns == nil && !asRelease05 && b.IsOpen(compat.NewerForms) {
		b.Follows(semantics.DuckDBExpressions) // The record tells a new definition from one of release 0.5.
		r.Times = b.session.inference.Times != nil
	}
	if r.DuckDB && r.Columns == nil {
		if !b.expectsFlatRows(r) && b.IsOpen(compat.NestedFileTypes) && b.FollowsVersion(compat.NestedFileTypes) {
			b.session.inference.Nested.request(&r)
		}
		r.PreviewRows = b.session.inference.PreviewRows
	}
	r.Variants = b.readsVariants(r)
	r.AsLastRelease = b.ActsWithout(compat.TextFileOptions)
	opened, err := b.openFiles(files, r)
	if cause, ok := err.(*sqlstate.Error); ok && cause.Code == sqlstate.UndefinedFile && r.DuckDB && r.Format == "auto" && r.Columns == nil && !strings.ContainsAny(r.Paths[0], "./*") {
		err = cause.WithHint("Single quotes name a file. For a table or a frame, write FROM %s.", catalog.QuoteIdent(r.Paths[0]))
	}
	if err != nil {
		return nil, b.WithLocation(err, location)
	}
	if err := b.gateFeatures(opened.schema, location); err != nil {
		return nil, err
	}
	b.Scans++
	b.session.inference.noteTimes(opened)
	b.Opened = append(b.Opened, opened)
	scan := &planner.Scan{Table: &catalog.Table{Name: r.Function}, Files: opened.set}
	for i, f := range opened.schema.Fields() {
		if err := sqltype.GatePacked(b.Reporter, f.Type, location); err != nil {
			return nil, err
		}
		if f.Metadata.FindKey("by_lines") >= 0 && b.BindsWithout(compat.TextFileOptions) {
			return nil, b.Unsupported(location, "reading a file by lines")
		}
		if f.Metadata.FindKey("digits") >= 0 {
			f.Type = typecheck.DigitsText
		}
		arrowType, _ := f.Metadata.GetValue("arrow_type")
		if asRelease05 && arrowType == arrowtype.Uint64 && formerfiles.HasQuotient(b.Statement().Text) { // That release kept the fraction.
			arrowType = ""
		}
		b.session.inference.Nested.note(f, arrowType)
		if isLake(r) && r.Variants && coltype.HasJSON(f.Type) {
			arrowType = lakeVariants(f.Type).Remembered()
		}
		if maps := declaredMaps(r, f); maps != "" {
			if err := syntax.RequireGate(b.Reporter, compat.NestedFileTypes, location, "the type MAP"); err != nil {
				return nil, err
			}
			arrowType = maps
		}
		scan.Table.Columns = append(scan.Table.Columns, catalog.Column{Name: f.Name, Type: f.Type, Nullable: true, ArrowType: arrowType})
		if view := b.names.view; view == nil || view.lake.admit(r, f.Name) {
			scan.Projection = append(scan.Projection, i)
		}
	}
	return scan, nil
}
