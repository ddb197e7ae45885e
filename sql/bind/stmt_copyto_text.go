package bind

import (
	"cmp"
	"slices"

	"skein/internal/base/compat"
	"skein/internal/files/writer"
	"skein/internal/semantics"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// textOptionAliases maps DuckDB's names of options to the writer's.
var textOptionAliases = map[string]string{"dateformat": "date_format", "timestampformat": "timestamp_format", "new_line": "line_end"}

func textOptionName(o copyOption) string { return cmp.Or(textOptionAliases[o.name], o.name) }

// isTextOption reports whether an option of COPY TO fits a CSV or JSON file to its receiver.
func isTextOption(o copyOption) bool {
	return o.name == "force_quote" || slices.Contains(writer.TextOptionNames, textOptionName(o))
}

// setTextOption applies such an option to the format of some rows.
func setTextOption(b *binder, format *writer.Options, o copyOption, rows *Query) (err error) {
	if err := syntax.RequireGate(b.Reporter, compat.TextFileOptions, o.location, "the option "+o.name); err != nil {
		return err
	}
	if o.name == "force_quote" {
		format.ForceQuote, err = forcedColumns(b, o, rows)
		return err
	}
	if len(o.values) != 1 {
		return sqlstate.New(sqlstate.InvalidParameter, "option %s takes one value", o.name)
	}
	if textOptionName(o) == "timestamp_format" {
		format.Zone = b.Session.Zone
	}
	return format.TextOptions.Set(textOptionName(o), o.values[0])
}

// forcedColumns returns the names of the columns that FORCE_QUOTE lists.
func forcedColumns(b *binder, o copyOption, rows *Query) (names []string, err error) {
	if o.bare {
		return nil, sqlstate.New(sqlstate.InvalidParameter, "option force_quote takes columns").WithHint("Write FORCE_QUOTE (a, b) or FORCE_QUOTE *.")
	}
	if slices.Equal(o.values, []string{"*"}) {
		for _, f := range rows.Schema.Fields() {
			names = append(names, f.Name)
		}
		return names, nil
	}
	if names = o.values; b.Follows(semantics.PreserveNames) {
		if names, err = matchFields(b, names, rows); err != nil {
			return nil, err
		}
	}
	for _, name := range names {
		if !rows.Schema.HasField(name) {
			return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q of force_quote is not a column of the result", name)
		}
	}
	return names, nil
}
