package reader

import (
	"context"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// JSONRows says which JSON values are rows, and what their columns are. All but Objects need the gate compat.TextFileOptions.
type JSONRows string

// The kinds of rows.
const (
	Objects        JSONRows = ""        // the keys are the columns
	ObjectsOrNulls JSONRows = "or null" // the same, and null is a row of NULLs
	WholeValues    JSONRows = "values"  // any value, in one column
)

// valueColumn names the column of WholeValues, as in DuckDB.
const valueColumn = "json"

var errNotObject = errors.New("not an object")

var jsonOptions = []Option{
	flag("records", "the rows of a JSON file are objects with columns as keys; if false, each is one value", func(o *Options, v bool) { o.records = &v }),
	flag("array", "a JSON file of values is one array of rows; if false, each array is a row", func(o *Options, v bool) { o.array = &v }),
}

// inspectJSON reads a whole file, because any record may have a new key.
//
// Most files have objects, so it tries those first. Each attempt ends at the first row that does not fit it.
func (in *inspection) inspectJSON(ctx context.Context, info *fileInfo) error {
	l := info.layout
	l.Conventions.JSON = true
	if in.NestedDatePattern != nil {
		l.Conventions.Patterns[textcol.DatePattern] = in.NestedDatePattern
		l.Conventions.DatePatternIsNested = true
	}
	head, _, err := readSample(ctx, info.file, l, 0)
	if err != nil {
		return err
	}
	if orElse(in.records, true) {
		found, err := in.surveyJSON(ctx, info, textrows.DetectJSONForm(head), Objects)
		if err == nil {
			in.useKeys(info, found)
		}
		if err == nil || !l.mayHaveOtherValues(err) {
			return err
		}
	}
	if orElse(in.array, textrows.StartsWithArray(head)) {
		err := in.inspectValues(ctx, info, textrows.Array)
		if in.array != nil || !errors.Is(err, textrows.ErrAfterArray) {
			return err
		}
	}
	return in.inspectValues(ctx, info, textrows.DetectValueForm(head))
}

// mayHaveOtherValues reports whether valid JSON can cause an error of the attempt to read Objects.
func (l *Layout) mayHaveOtherValues(err error) bool {
	if l.Form == textrows.Lines {
		return errors.Is(err, errNotObject)
	}
	// The scanner of this form takes the rest of a line for a value that is no object.
	_, isBadRow := errors.AsType[*RowError](err)
	return isBadRow || errors.Is(err, textrows.ErrTooLong) || errors.Is(err, textrows.ErrInArray)
}

// inspectValues inspects a file whose rows are not all objects.
func (in *inspection) inspectValues(ctx context.Context, info *fileInfo, form textrows.JSONForm) error {
	name, declared, hasColumn := in.valueTarget()
	if !orElse(in.records, true) {
		if !hasColumn {
			return sqlstate.New(sqlstate.InvalidParameter, "%s gives one column, but several are named", in.Syntax.Option("records", "false")).
				WithHint("Name the one that gets the values, or call it %s.", valueColumn)
		}
		found, err := in.surveyJSON(ctx, info, form, WholeValues)
		if err == nil {
			found.useValues(info, name)
		}
		return err
	}
	needsKeys := in.records != nil || !hasColumn
	found, keysErr := in.surveyJSON(ctx, info, form, ObjectsOrNulls)
	switch {
	case keysErr == nil && (len(found.Keys) > 0 || needsKeys):
		in.useKeys(info, found)
		return nil
	case keysErr != nil && (!errors.Is(keysErr, errNotObject) || needsKeys):
		return keysErr
	}
	found, err := in.surveyJSON(ctx, info, form, WholeValues)
	if err != nil {
		return err
	}
	if found.HasObjects && keysErr != nil {
		takesAnyValue := declared == nil || coltype.IsJSON(declared) && (in.Table == nil || in.Table.NumFields() == 1)
		if !takesAnyValue { // The keys of the objects are probably meant to name columns.
			return keysErr
		}
		info.notice("not all rows are objects, so each is one value of column %q; %s reads the keys as columns",
			name, in.Syntax.Option("records", "true"))
	}
	found.useValues(info, name)
	return nil
}

// valueTarget returns the column that gets WholeValues, and its type if that is declared. ok is false if several
// declared columns could get them.
func (o *Options) valueTarget() (name string, declared arrow.DataType, ok bool) {
	columns := o.Columns
	if o.Table != nil {
		columns = o.Table.Fields()
	}
	switch at := ColumnFinder(arrow.NewSchema(columns, nil))(valueColumn); {
	case columns == nil:
		return valueColumn, nil, true
	case len(columns) == 1:
		return columns[0].Name, columns[0].Type, true
	case o.Table != nil && at >= 0:
		return columns[at].Name, columns[at].Type, true
	}
	return "", nil, false
}

// jsonFindings is the result of an attempt to read a file.
type jsonFindings struct {
	*jsonSurvey
	read extent
}

// surveyJSON sets the form and the rows of a file's layout, and reads the file by them.
func (in *inspection) surveyJSON(ctx context.Context, info *fileInfo, form textrows.JSONForm, rows JSONRows) (jsonFindings, error) {
	info.layout.Form, info.layout.Rows = form, rows
	p := in.newPass(info)
	p.strict = !in.SkipBad || in.IgnoreErrors && form != textrows.Lines // SkipBadRows skips only malformed lines.
	all, read, err := surveyFile(ctx, p, new(jsonSurvey))
	if err == nil && read.Rows == 0 && !in.IgnoreErrors {
		err = read.firstBad // No valid record defines the columns.
	}
	if bad, ok := errors.AsType[*RowError](err); ok && bad.Err.Hint == "" {
		switch {
		case errors.Is(err, errNotObject):
			bad.Err = bad.Err.WithHint("%s reads each row as the value of one column.", in.Syntax.Option("records", "false"))
		case form == textrows.Lines && rows == Objects:
			bad.Err = bad.Err.WithHint("Each line must be one JSON object.")
		}
	}
	return jsonFindings{all, read}, err
}

// useKeys makes the keys of the objects the columns of a file.
func (in *inspection) useKeys(info *fileInfo, found jsonFindings) {
	found.recordIn(info)
	for i, key := range found.Keys {
		info.columns = append(info.columns, &fileColumn{name: key, from: Source{Field: i, Key: key}, profile: found.ByKey[key]})
	}
	if in.Columns != nil {
		info.columns = found.selected(in.Columns)
	}
}

// useValues gives a file the one column of WholeValues.
func (found jsonFindings) useValues(info *fileInfo, name string) {
	found.recordIn(info)
	profile := found.of([]byte(valueColumn))
	info.columns = []*fileColumn{{name: name, from: Source{Key: valueColumn}, profile: profile, anyJSON: profile.Empty()}}
}

func (found jsonFindings) recordIn(info *fileInfo) {
	if info.record(found.read); found.NonFinite > 0 {
		info.notice("line %d has NaN or Infinity, which JSON lacks; it is read as that number, or as that word in text and in JSON",
			found.NonFinite)
	}
}

// fallBackToValues sets the option records to false if all files are JSON without any key, such as an empty array. It
// reports whether it has done so. Beside other files, such a file adds no column.
func (in *inspection) fallBackToValues(infos []*fileInfo) bool {
	hasColumns := func(info *fileInfo) bool { return info.layout.Format != JSON || len(info.columns) > 0 }
	if in.records != nil || in.Table != nil || slices.ContainsFunc(infos, hasColumns) {
		return false
	}
	in.records = new(false)
	return true
}

// noticeMixedRows reports the files that add a column of WholeValues to the columns of other files.
func noticeMixedRows(infos []*fileInfo) {
	hasColumns := func(info *fileInfo) bool { return info.layout.Rows != WholeValues && len(info.columns) > 0 }
	if !slices.ContainsFunc(infos, hasColumns) {
		return
	}
	for _, info := range infos {
		if info.layout.Rows == WholeValues {
			info.notice("unlike those of other files, the rows have no keys, and are read into column %q", info.columns[0].name)
		}
	}
}
