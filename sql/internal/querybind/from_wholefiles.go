package querybind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/compat"
	"skein/internal/privilege"
	"skein/sql/internal/syntax"
)

// wholeFileFormats has the format of each table function that gives one row for a file.
var wholeFileFormats = map[string]string{"read_text": "text", "read_blob": "blob", "glob": "glob"}

// wholeFilesCall returns the call of a FROM entry that names such a function, or nil. A user's function of the
// same name takes precedence.
func (b *FileBinder) wholeFilesCall(r *pgquery.RangeFunction) *pgquery.FuncCall {
	call := r.Functions[0].GetList().GetItems()[0].GetFuncCall()
	name := syntax.Strings(call.GetFuncname())
	if len(r.Functions) != 1 || len(name) != 1 || wholeFileFormats[name[0]] == "" {
		return nil
	}
	if own, _ := b.names.FindObjects(privilege.Function, name, call.Location); len(own) > 0 {
		return nil
	}
	return call
}

// wholeFiles binds a wholeFilesCall.
func (b *FileBinder) wholeFiles(r *pgquery.RangeFunction, call *pgquery.FuncCall) (*Source, error) {
	name := syntax.Strings(call.Funcname)[0]
	if err := syntax.RequireGate(b.Reporter, compat.TextFileOptions, call.Location, "the function "+name); err != nil {
		return nil, err
	}
	return b.fileFunction(r, call, wholeFileFormats[name])
}
