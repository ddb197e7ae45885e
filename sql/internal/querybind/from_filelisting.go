package querybind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// fileListings are the table functions of DuckDB's dialect that describe files.
var fileListings = []string{"parquet_file_metadata", "parquet_kv_metadata", "parquet_metadata", "parquet_schema", "sniff_csv"}

// listingCall returns the call of a FROM entry that is one of fileListings, or nil. A user's function of the same name
// takes precedence.
func (b *FileBinder) listingCall(r *pgquery.RangeFunction) *pgquery.FuncCall {
	call := r.Functions[0].GetList().GetItems()[0].GetFuncCall()
	name := syntax.Strings(call.GetFuncname())
	if len(name) != 1 || !slices.Contains(fileListings, name[0]) {
		return nil
	}
	if own, err := b.names.FindObjects(privilege.Function, name, call.Location); len(own) > 0 || err != nil || !b.FollowsDuckDB() {
		return nil
	}
	return call
}

// listing binds a listingCall to constant rows.
func (b *FileBinder) listing(r *pgquery.RangeFunction, call *pgquery.FuncCall) (*Source, error) {
	name, lister := lastName(call.Funcname), b.names.Env.Files.Listings()
	if lister == nil {
		return nil, b.Unsupported(call.Location, "reading files without a gateway")
	}
	err := cmp.Or(b.OnlyFields(r, "functions", "alias", "lateral"), b.OnlyFields(call, "funcname", "args"),
		syntax.AdmitForm(b.Reporter, call.Location, "the function "+name),
		b.names.Require(nil, privilege.Select, call.Location), b.readsPresent(name, call.Location))
	if err != nil {
		return nil, err
	}
	request, err := b.listingRequest(name, call)
	if err != nil {
		return nil, err
	}
	columns, rows, err := lister.ListFiles(b.names.Ctx, request)
	if err != nil {
		return nil, b.WithLocation(err, call.Location)
	}
	node, err := b.listedRows(columns, rows, call.Location)
	if err != nil {
		return nil, err
	}
	return b.names.subquery(&Output{Node: node, Fields: node.Schema().Fields()}, &Relation{Alias: name, Location: call.Location}, r.Alias)
}

// listingRequest binds the paths of a call. Only sniff_csv has options, which are those of read_csv.
func (b *FileBinder) listingRequest(name string, call *pgquery.FuncCall) (bindenv.FileRequest, error) {
	request := bindenv.FileRequest{Function: name, Zone: b.session.Zone, PreserveNames: b.Follows(semantics.PreserveNames), DuckDB: true, Times: true}
	usage := b.ErrorAt(sqlstate.UndefinedFunction, call.Location, "%s takes a path or a list of paths", name).WithHint("For example, %s('data/*').", name)
	for i, arg := range call.Args {
		option, value := namedArgument(arg)
		if (option == "") != (i == 0) || i > 0 && name != "sniff_csv" {
			return request, usage
		}
		given, err := b.fileArgument(value, name, i == 0)
		if err != nil {
			return request, err
		}
		given.Name = strings.ToLower(option)
		if i == 0 {
			request.Paths = given.Values
		} else {
			request.Options = append(request.Options, given)
		}
	}
	if len(request.Paths) == 0 {
		return request, usage
	}
	return request, nil
}

// listedRows plans a result of ListFiles.
func (b *FileBinder) listedRows(columns []catalog.Column, rows [][]any, location int32) (planner.Node, error) {
	given := slices.Clone(columns)
	for i, c := range columns {
		if c.Type.ID() == arrow.LIST {
			given[i].Type = catalog.JSON
		}
		if !b.Semantics.Has(semantics.PreserveNames) {
			given[i].Name = strings.ToLower(c.Name)
		}
	}
	out := ir.Identity(historyRows(given, rows))
	for i, c := range columns {
		if c.Type.ID() != arrow.LIST {
			continue
		}
		list, err := duckbind.At(b.Reporter, b.types, location).Cast(out.Exprs[i], sqltype.Type{DataType: c.Type})
		if err != nil {
			return nil, err
		}
		out.Exprs[i] = list
	}
	return out, nil
}
