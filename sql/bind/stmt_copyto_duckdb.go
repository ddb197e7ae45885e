package bind

import (
	"regexp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// inertCopyOptions are DuckDB's options that only tune a file. Each says what Skein does instead.
var inertCopyOptions = map[string]string{
	"parquet_version":                   "Parquet files have the encodings that all readers know",
	"dictionary_size_limit":             "the writer decides which columns get a dictionary",
	"write_bloom_filter":                "Parquet files have no Bloom filters",
	"bloom_filter_false_positive_ratio": "Parquet files have no Bloom filters",

	"row_group_size":       "a row group ends at about 131,072 rows or 32 MiB",
	"row_group_size_bytes": "a row group ends at about 131,072 rows or 32 MiB",
	"compression_level":    "each codec has a fixed level",
	"use_tmp_file":         "a file replaces an existing one only when it is complete",
	"preserve_order":       "a single file has the order of the query",
}

// isPlainTextName reports whether a file's name suits CSV. DuckDB writes CSV under any name, even one that promises another format.
var isPlainTextName = regexp.MustCompile(`(?i)\.(txt|text|tbl|dat|psv|log|out)(\.(gz|zst))?$`).MatchString

func isDuckDBCopyOption(o copyOption) bool {
	return o.name == "overwrite_or_ignore" || o.name == "per_thread_output" || inertCopyOptions[o.name] != ""
}

// setDuckDBCopyOption applies such an option, which is one of all.
func setDuckDBCopyOption(b *binder, c *CopyTo, o copyOption, all []copyOption) error {
	if instead := inertCopyOptions[o.name]; instead != "" {
		querybind.Notice(b.Resolver, "the option "+o.name+" has no effect: "+instead)
		return nil
	}
	if o.name == "per_thread_output" { // Each worker writes its own files into a folder.
		on, err := copyFlag(o)
		if on {
			c.Target.URL = strings.TrimSuffix(c.Target.URL, "/") + "/"
		}
		return err
	}
	if slices.ContainsFunc(all, func(o copyOption) bool { return o.name == "overwrite" || o.name == "append" }) {
		return sqlstate.New(sqlstate.InvalidParameter, "option %s cannot be combined with overwrite or append", o.name)
	}
	on, err := copyFlag(o)
	c.Overwrite, c.KeepsPartitions = on, on
	return err
}

// spellFloats converts the floats of a CSV file to text, in DuckDB's dialect. The query does that, so the workers of
// any release can write the files.
func spellFloats(b *binder, c *CopyTo) (err error) {
	fields := c.Target.Schema.Fields()
	var floats []int
	for i, f := range fields {
		if sqltype.IsFloat(f.Type) && !slices.Contains(c.Target.PartitionBy, i) {
			floats, fields[i].Type = append(floats, i), catalog.Text
		}
	}
	if floats == nil {
		return nil
	}
	c.Source, err = projectColumns(c.Source, c.Target.Schema, func(columns []planner.Expr) (_ []planner.Expr, err error) {
		for _, i := range floats {
			columns[i], err = duckbind.At(b.Reporter, b.Types, -1).CSVFloat(columns[i])
			if err != nil {
				return nil, err
			}
		}
		return columns, nil
	})
	c.Target.Schema = arrow.NewSchema(fields, nil)
	return err
}
