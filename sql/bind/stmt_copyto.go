package bind

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/files/writer"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// CopyTo writes the rows of a query to a file or a folder on the server.
type CopyTo struct {
	Source planner.Node
	// Target has the path as the statement gives it, and no ID.
	Target planner.FileWrite
	// Append keeps the files that a folder has, and Overwrite replaces them. Without either,
	// the folder must be empty.
	Append, Overwrite bool
	// KeepsPartitions limits Overwrite to the partitions that get rows.
	KeepsPartitions bool
	// Transforms has Iceberg's partition transform for each of Target.PartitionBy, such as bucket[16].
	Transforms []string
}

func (c *CopyTo) substitute(s *substitution) (Statement, error) {
	out := *c
	var err error
	out.Source, err = s.node(c.Source)
	return &out, err
}

func (b *binder) copyTo(stmt *pgquery.CopyStmt, path string, options []copyOption) (Statement, error) {
	if err := b.Resolver.Require(nil, privilege.Insert, -1); err != nil {
		return nil, err
	}
	query, err := b.copyQuery(stmt)
	if err != nil {
		return nil, err
	}
	rows, err := b.query(query)
	if err != nil {
		return nil, err
	}
	c := &CopyTo{Source: rows.Node, Target: planner.FileWrite{URL: path, Schema: rows.Schema}}
	format, _ := writer.OptionsFor(strings.TrimSuffix(path, "/"))
	iceberg := slices.ContainsFunc(options, isIceberg) || strings.HasPrefix(path, "iceberg://")
	if iceberg {
		c.Target.URL, format = strings.TrimSuffix(path, "/")+"/", writer.Options{Format: writer.Parquet}
	}
	for _, o := range options {
		if isIceberg(o) {
			continue
		}
		if o.name == "partition_by" && b.Follows(semantics.PreserveNames) {
			o.values, err = matchFields(b, o.values, rows)
			if err != nil {
				return nil, err
			}
		}
		switch {
		case isDuckDBCopyOption(o) && !iceberg:
			err = setDuckDBCopyOption(b, c, o, options)
		case isTextOption(o):
			err = setTextOption(b, &format, o, rows)
		default:
			err = c.set(o, &format, iceberg)
		}
		if err != nil {
			if known := (*sqlstate.Error)(nil); errors.As(err, &known) {
				err = b.ErrorAt(known.Code, o.location, "%s", known.Message).WithHint("%s", known.Hint)
			}
			return nil, err
		}
	}
	folder := strings.HasSuffix(c.Target.URL, "/")
	switch {
	case iceberg && format.Format != writer.Parquet:
		return nil, sqlstate.New(sqlstate.InvalidParameter, "the Iceberg table %s cannot have the format %s", path, format.Format).WithHint("Omit the option format.")
	case c.Append && c.Overwrite:
		return nil, sqlstate.New(sqlstate.InvalidParameter, "options append and overwrite contradict each other")
	case c.Append && !folder:
		return nil, sqlstate.New(sqlstate.InvalidParameter, "option append adds files to a folder, but %s is a file", path).
			WithHint("End the path with a slash.")
	case format.Format == "" && !folder && isPlainTextName(path) && b.Follows(semantics.DuckDBFiles):
		format.Format = writer.CSV
	case format.Format == "" && !folder:
		return nil, sqlstate.New(sqlstate.InvalidParameter, "the name %s does not indicate a format", path).
			WithHint("End it in .parquet, .csv, .jsonl, .arrow or .xlsx, or add (FORMAT csv). End it with a slash to write a folder.")
	case format.Format == "":
		format.Format = writer.Parquet
	}
	if b.Session.NoCopyHeader && (format.Format == writer.CSV || format.Format == writer.TSV) {
		format.NoHeader = format.NoHeader || !slices.ContainsFunc(options, func(o copyOption) bool { return o.name == "header" })
	}
	c.Target.Format = planner.FileFormat{
		Name: string(format.Format), Compression: string(format.Compression),
		Delimiter: format.Delimiter, Null: format.Null, NoHeader: format.NoHeader,
		DateFormat: format.DateFormat, TimestampFormat: format.TimestampFormat, Zone: format.Zone, Array: format.Array,
		Quote: format.Quote, Escape: format.Escape, LineEnd: format.LineEnd,
	}
	c.Target.ForceQuote = format.ForceQuote
	if iceberg {
		c.Target.Format.Name = string(writer.Iceberg)
	}
	if (format.Format == writer.CSV || format.Format == writer.TSV) && b.Follows(semantics.DuckDBFiles) {
		if err := spellFloats(b, c); err != nil {
			return nil, err
		}
	}
	if !iceberg {
		if err := exportShapes(b, c, rows, format.Format); err != nil {
			return nil, err
		}
	}
	return c, format.Check()
}

func isIceberg(o copyOption) bool {
	return o.name == "format" && len(o.values) == 1 && strings.EqualFold(o.values[0], string(writer.Iceberg))
}

// copyQuery returns the query of a COPY TO. As in PostgreSQL, a table without a column
// list stands for its columns that are not generated, which COPY FROM accepts again.
func (b *binder) copyQuery(stmt *pgquery.CopyStmt) (*pgquery.SelectStmt, error) {
	if stmt.Relation == nil {
		if query := stmt.Query.GetSelectStmt(); query != nil {
			return query, nil
		}
		return nil, b.Unsupported(-1, "COPY of a statement that changes rows")
	}
	names := syntax.Strings(stmt.Attlist)
	if len(names) == 0 && stmt.Relation.Catalogname != "" {
		return selectAll(stmt.Relation), nil
	} else if len(names) == 0 {
		t, err := b.Resolver.Table(stmt.Relation)
		if err != nil {
			return nil, err
		}
		for _, c := range t.Columns {
			if c.Generated == "" {
				names = append(names, c.Name)
			}
		}
	}
	query := selectAll(stmt.Relation)
	query.TargetList = nil
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			return nil, b.ErrorAt(sqlstate.DuplicateColumn, stmt.Relation.Location, "column %q is listed twice", name)
		}
		column := &pgquery.ColumnRef{Fields: []*pgquery.Node{{Node: &pgquery.Node_String_{String_: &pgquery.String{Sval: name}}}}, Location: -1}
		target := &pgquery.ResTarget{Val: &pgquery.Node{Node: &pgquery.Node_ColumnRef{ColumnRef: column}}, Location: -1}
		query.TargetList = append(query.TargetList, &pgquery.Node{Node: &pgquery.Node_ResTarget{ResTarget: target}})
	}
	return query, nil
}

// selectAll returns SELECT * FROM r.
func selectAll(r *pgquery.RangeVar) *pgquery.SelectStmt {
	star := pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeAStarNode()}, -1)
	return &pgquery.SelectStmt{
		TargetList: []*pgquery.Node{pgquery.MakeResTargetNodeWithVal(star, -1)},
		FromClause: []*pgquery.Node{{Node: &pgquery.Node_RangeVar{RangeVar: r}}},
		Op:         pgquery.SetOperation_SETOP_NONE, LimitOption: pgquery.LimitOption_LIMIT_OPTION_DEFAULT,
	}
}

// set applies one option.
func (c *CopyTo) set(o copyOption, format *writer.Options, iceberg bool) error {
	if o.name == "partition_by" {
		return c.partitionBy(o.values, iceberg)
	}
	if len(o.values) != 1 {
		return sqlstate.New(sqlstate.InvalidParameter, "option %s takes one value", o.name)
	}
	word := strings.ToLower(o.values[0])
	if isDefault := o.name == "compression" && word == "auto"; isDefault {
		return nil
	}
	switch o.name {
	case "format":
		return format.SetFormat(word, append(writer.Formats(), writer.Iceberg)...)
	case "compression", "header", "delimiter", "null":
		return format.Set(o.name, o.values[0])
	case "sep", "delim", "separator":
		return format.Set("delimiter", o.values[0])
	case "nullstr":
		return format.Set("null", o.values[0])
	case "codec":
		return format.Set("compression", o.values[0])
	case "encoding":
		if word != "utf8" && word != "utf-8" {
			return sqlstate.New(sqlstate.FeatureNotSupported, "COPY TO writes only the encoding UTF8")
		}
	case "append", "overwrite":
		on, err := copyFlag(o)
		if err != nil {
			return err
		}
		if o.name == "append" {
			c.Append = on
		} else {
			c.Overwrite = on
			if !on && !strings.HasSuffix(c.Target.URL, "/") {
				return sqlstate.New(sqlstate.InvalidParameter, "a single file is always replaced").WithHint("End the path with a slash to write a folder.")
			}
		}
	default:
		return sqlstate.New(sqlstate.InvalidParameter, "COPY TO has no option %s", o.name).
			WithHint("The options are format, compression, header, delimiter, null, %s, force_quote, encoding, partition_by, overwrite and append.",
				strings.Join(writer.TextOptionNames, ", "))
	}
	return nil
}

// copyFlag returns the value of an option that is true or false.
func copyFlag(o copyOption) (bool, error) {
	switch strings.ToLower(strings.Join(o.values, ",")) {
	case "true", "on", "1":
		return true, nil
	case "false", "off", "0":
		return false, nil
	}
	return false, sqlstate.New(sqlstate.InvalidParameter, "option %s takes true or false", o.name)
}

var transformCall = regexp.MustCompile(`(?i)^(?:(year|month|day|hour)s? *\(|(bucket|truncate) *\( *([1-9]\d{0,8}) *,) *(?:"((?:[^"]|"")+)"|([^ ",()]+)) *\)$`)

// partitionTransform reads a call such as days(ts) or bucket(16, id).
func partitionTransform(call string) (transform, column string, err error) {
	m := transformCall.FindStringSubmatch(call)
	if m == nil {
		return "", "", sqlstate.New(sqlstate.InvalidParameter, "%s of partition_by is not a partition transform", call).
			WithHint("Write years(c), months(c), days(c), hours(c), bucket(n, c) or truncate(n, c), with a positive n.")
	}
	if transform = m[1]; transform == "" {
		transform = m[2] + "[" + m[3] + "]"
	}
	return strings.ToLower(transform), strings.ReplaceAll(m[4], `""`, `"`) + strings.ToLower(m[5]), nil
}

// matchFields returns names as the columns of a result spell them.
func matchFields(b *binder, names []string, rows *Query) (matched []string, err error) {
	var columns []string
	for _, f := range rows.Schema.Fields() {
		columns = append(columns, f.Name)
	}
	for _, name := range names {
		if name, err = b.MatchColumn(name, -1, columns); err != nil {
			return nil, err
		}
		matched = append(matched, name)
	}
	return matched, nil
}

// partitionBy sets the columns of the Hive folders. The target is then always a folder.
func (c *CopyTo) partitionBy(names []string, iceberg bool) error {
	t := &c.Target
	t.URL = strings.TrimSuffix(t.URL, "/") + "/"
	for _, name := range names {
		if iceberg {
			transform := "identity"
			if !t.Schema.HasField(name) && strings.HasSuffix(name, ")") {
				var err error
				if transform, name, err = partitionTransform(name); err != nil {
					return err
				}
			}
			c.Transforms = append(c.Transforms, transform)
		}
		switch at := t.Schema.FieldIndices(name); {
		case len(at) == 0:
			return sqlstate.New(sqlstate.UndefinedColumn, "column %q of partition_by is not a column of the result", name)
		case len(at) > 1 || slices.Contains(t.PartitionBy, at[0]):
			return sqlstate.New(sqlstate.AmbiguousColumn, "column %q of partition_by occurs twice", name)
		case coltype.IsNested(t.Schema.Field(at[0]).Type):
			return sqlstate.New(sqlstate.FeatureNotSupported, "partition_by of the list or struct %q is not supported", name)
		default:
			t.PartitionBy = append(t.PartitionBy, at[0])
		}
	}
	if len(t.PartitionBy) == t.Schema.NumFields() && !iceberg {
		return sqlstate.New(sqlstate.InvalidParameter, "partition_by leaves no column for the files")
	}
	return nil
}
