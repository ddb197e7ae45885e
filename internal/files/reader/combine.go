package reader

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/sql"
	"skein/sqlstate"
)

// maxNotices bounds the notices about single files.
const maxNotices = 20

// matcher finds columns by name.
type matcher struct{ exact, folded, loose map[string]int }

func newMatcher(schema *arrow.Schema) *matcher {
	m := &matcher{map[string]int{}, map[string]int{}, map[string]int{}}
	for i, f := range schema.Fields() {
		m.add(f.Name, i)
	}
	return m
}

// ColumnFinder returns the function that finds the column for a name in the input, or else -1.
func ColumnFinder(table *arrow.Schema) func(name string) int { return newMatcher(table).find }

func (m *matcher) add(name string, at int) {
	m.exact[name] = at
	if _, taken := m.folded[strings.ToLower(name)]; !taken {
		m.folded[strings.ToLower(name)] = at
	}
	if _, taken := m.loose[looseName(name)]; taken {
		at = -1
	}
	m.loose[looseName(name)] = at
}

// find returns the column with a name, or -1. Failing that, it ignores case, and then
// spaces, hyphens and underscores, so that "Order ID" finds order_id.
func (m *matcher) find(name string) int {
	if at := m.findFolded(name); at >= 0 {
		return at
	}
	if at, ok := m.loose[looseName(name)]; ok {
		return at
	}
	return -1
}

func (m *matcher) findFolded(name string) int {
	if at, ok := m.exact[name]; ok {
		return at
	}
	if at, ok := m.folded[strings.ToLower(name)]; ok {
		return at
	}
	return -1
}

func looseName(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || r == '_' || r == '-' {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

type column struct {
	textcol.Column
	table *arrow.Field  // nil without a table
	in    []*fileColumn // by file; nil where a file lacks it
	text  bool          // some file has it as text
	// declared says that an option or the table has given the type.
	declared bool
}

// details describes a column whose type is decided.
func (c *column) details() (d ColumnDetails) {
	if c.table != nil { // The table has given the type.
		return d
	}
	if format, exact := c.Profile.TimeFormat(); format != "" && c.Spelling.Inferred && c.Type.ID() == arrow.TIME64 {
		d.TimeFormat, d.IrregularTimes = format, !exact
	}
	if coltype.IsNested(c.Type) || c.Type == catalog.JSON {
		d.Shape = c.shape()
	}
	isUint64 := func(f *fileColumn) bool { return f != nil && f.isUint64 && arrow.TypeEqual(f.stored, c.Type) }
	isDecimal := func(f *fileColumn) bool {
		return f != nil && !f.isUint64 && f.stored != nil && arrow.IsDecimal(f.stored.ID())
	}
	d.Uint64 = slices.ContainsFunc(c.in, isUint64) && !slices.ContainsFunc(c.in, isDecimal)
	return d
}

// shape describes a list, a struct or JSON. Where files have their own types, it has the maps and variants that all of them have.
func (c *column) shape() arrowtype.Shape {
	var typed []*fileColumn
	for _, f := range c.in {
		if f != nil && f.stored != nil && !f.valueless {
			typed = append(typed, f)
		}
	}
	if typed == nil && c.Spelling.Inferred && !c.Profile.Empty() {
		return c.Profile.Shape(c.Type)
	}
	if typed == nil { // A file without values still has the type.
		typed = slices.DeleteFunc(slices.Clone(c.in), func(f *fileColumn) bool { return f == nil || !arrow.TypeEqual(f.stored, c.Type) })
	}
	differs := func(f *fileColumn) bool { return !reflect.DeepEqual(f.maps, typed[0].maps) }
	if len(typed) == 0 || c.declared || slices.ContainsFunc(typed, differs) {
		return arrowtype.Shape{}
	}
	return typed[0].maps
}

// union matches the columns of files.
type union struct {
	*Options
	infos   []*fileInfo
	columns []*column
	names   *matcher // of columns
	origin  []int    // of each file
}

// combine makes one dataset of files. undecided means that more rows may determine a column's number or date format.
func combine(infos []*fileInfo, o *Options) (_ *Dataset, undecided bool, _ error) {
	u := &union{Options: o, infos: infos, names: newMatcher(arrow.NewSchema(nil, nil))}
	if err := u.match(); err != nil {
		return nil, false, err
	}
	notices, err := u.decideTypes()
	if err != nil {
		return nil, false, err
	}
	d := &Dataset{}
	fields := make([]arrow.Field, len(u.columns))
	for i, c := range u.columns {
		required := !slices.ContainsFunc(c.in, func(f *fileColumn) bool { return f == nil || !f.required })
		fields[i] = arrow.Field{Name: c.Name, Type: c.Type, Nullable: !required}
		undecided = undecided || c.Undecided
		d.Details = append(d.Details, u.withCastDetails(c.details(), c))
	}
	d.Schema = arrow.NewSchema(fields, nil)
	for i, info := range infos {
		if err := u.layOut(i, d); err != nil {
			return nil, false, inFile(info.file, err)
		}
		for _, notice := range info.notices {
			d.Notices = append(d.Notices, info.file.Name()+": "+notice)
		}
	}
	if more := len(d.Notices) - maxNotices; more > 1 {
		d.Notices = append(d.Notices[:maxNotices], fmt.Sprintf("%d more notices about single files", more))
	}
	d.Notices = append(d.Notices, notices...)
	return d, undecided, nil
}

// match assigns the columns of each file to those of the dataset. Partitions come last.
func (u *union) match() error {
	var table *matcher
	if u.Table != nil {
		table = newMatcher(u.Table)
	}
	for _, partitions := range []bool{false, true} {
		for i, info := range u.infos {
			for _, c := range info.columns {
				if c.partition != partitions {
					continue
				}
				if err := u.assign(i, c, table); err != nil {
					return inFile(info.file, err)
				}
			}
		}
	}
	switch n := len(u.columns); {
	case n == 0 && len(u.infos[0].columns) > 0:
		return inFile(u.infos[0].file, sqlstate.New(sqlstate.UndefinedColumn, "the table has none of the file's columns"))
	case n == 0 && u.Table != nil && !slices.ContainsFunc(u.infos, func(info *fileInfo) bool { return info.layout.Format != JSON || info.parts[0].Rows > 0 }):
		// JSON Lines without rows is an empty file. Any column serves as its schema.
		first := u.Table.Field(0)
		u.columns = []*column{{Column: textcol.Column{Name: first.Name}, table: &first, in: make([]*fileColumn, len(u.infos))}}
	case n == 0:
		return inFile(u.infos[0].file, sqlstate.New(sqlstate.BadCopyFormat, "the file is empty: it has no columns"))
	case n > sql.MaxColumns:
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the files have %d columns, but the limit is %d", n, sql.MaxColumns)
	}
	return nil
}

func (u *union) assign(file int, c *fileColumn, table *matcher) error {
	info, name := u.infos[file], c.name
	var target *arrow.Field
	at := u.names.findFolded(name)
	if table != nil {
		ordinal := table.find(name)
		if ordinal < 0 {
			return u.unknown(info, c)
		}
		// A repeated name finds the column that a new table would have given it.
		for n := 2; ; n++ {
			target = new(u.Table.Field(ordinal))
			name, at = target.Name, slices.IndexFunc(u.columns, func(o *column) bool { return o.Name == target.Name })
			if at < 0 || u.columns[at].in[file] == nil {
				break
			}
			if c.partition {
				return nil
			}
			if ordinal = table.find(c.name + "_" + strconv.Itoa(n)); ordinal < 0 {
				return sqlstate.New(sqlstate.DuplicateColumn, "both %q and %q match column %q of the table", u.columns[at].in[file].name, c.name, name)
			}
		}
	} else if name == "" || at >= 0 && u.columns[at].in[file] != nil {
		name, at = u.rename(file, c)
	}
	if at < 0 {
		at = len(u.columns)
		u.names.add(name, at)
		u.columns = append(u.columns, &column{Column: textcol.Column{Name: name, Profile: new(textcol.Profile)}, table: target, in: make([]*fileColumn, len(u.infos))})
	}
	u.columns[at].in[file] = c
	return nil
}

// rename finds a name for a column that has none, or whose name the file has used already.
// at is the column of the dataset that another file has made with that name, or -1.
func (u *union) rename(file int, c *fileColumn) (name string, at int) {
	info := u.infos[file]
	if _, taken := u.names.exact[c.name]; !taken && c.name != "" {
		return c.name, -1 // it differs in case
	}
	for n := 2; ; n++ {
		if name = c.name + "_" + strconv.Itoa(n); c.name == "" {
			name = "column" + strconv.Itoa(c.from.Field+n-1)
		}
		at = u.names.findFolded(name)
		if (at < 0 || u.columns[at].in[file] == nil) && !slices.ContainsFunc(info.columns, func(o *fileColumn) bool { return o.name == name }) {
			info.notice("the name %q is empty or repeated, so that column is loaded as %q", c.name, name)
			return name, at
		}
	}
}

// unknown handles a column that the table lacks.
func (u *union) unknown(info *fileInfo, c *fileColumn) error {
	if u.ignoreUnknown {
		return nil
	}
	if c.optional || c.partition && u.hive == nil {
		if info == u.infos[0] {
			info.notice("the table has no column %q, so it is left out", c.name)
		}
		return nil
	}
	var names []string
	for _, f := range u.Table.Fields() {
		names = append(names, catalog.QuoteIdent(f.Name))
	}
	place, hint := "the file", u.Syntax.Option("ignore_unknown", "true")+" leaves it out."
	if info.layout.Shape.Header && !c.partition {
		place = "the header"
		hint += " If the file has no header, give " + u.Syntax.Option("header", "false") + "."
	}
	return sqlstate.New(sqlstate.UndefinedColumn, "column %.100q of %s is not a column of the table", c.name, place).
		WithDetail("The table has the columns %s", strings.Join(names, ", ")).WithHint("%s", hint)
}

// decideTypes gives each column its type and its spelling.
func (u *union) decideTypes() (notices []string, err error) {
	given := u.types
	if u.Table != nil && (given != nil || u.allText) {
		given = nil
		notices = append(notices, fmt.Sprintf("the table exists, so its types apply, and not %s or %s", u.Syntax.Option("types", ""), u.Syntax.Option("all_text", "")))
	}
	if len(u.LeadingTypes) > len(u.columns) {
		return nil, sqlstate.New(sqlstate.InvalidParameter, "%s has %d types, but the files have %s", u.Syntax.Option("types", ""), len(u.LeadingTypes), counted(int64(len(u.columns)), "column"))
	}
	for i, dt := range u.LeadingTypes {
		u.columns[i].Type = dt
	}
	for _, f := range given {
		at := u.names.findFolded(f.Name)
		if at < 0 {
			return nil, sqlstate.New(sqlstate.UndefinedColumn, "%s names the column %q, which no file has", u.Syntax.Option("types", ""), f.Name)
		}
		u.columns[at].Type = f.Type
	}
	var content, partitions []*textcol.Column
	origins, of := u.origins()
	u.origin = of
	for _, c := range u.columns {
		if c.table != nil {
			c.Type = c.tableType()
		} else if u.allText && c.Type == nil {
			c.Type = catalog.Text
		} else if c.Type == nil && !slices.ContainsFunc(c.in, func(f *fileColumn) bool { return f != nil && !f.anyJSON }) {
			c.Type = catalog.JSON
		}
		c.declared = c.Type != nil
		inContent := false
		for file, f := range c.in {
			if f == nil || f.profile == nil {
				continue
			}
			name := ""
			if len(u.infos) > 1 {
				name = u.infos[file].file.Name()
			}
			c.Profile.Merge(f.profile, name)
			if c.Shares == nil {
				c.Shares = map[int]*textcol.Share{}
			}
			if c.Shares[of[file]] == nil {
				c.Shares[of[file]] = new(textcol.Share)
			}
			c.Shares[of[file]].Profile.Merge(f.profile, name)
			c.text, inContent = true, inContent || !f.partition
		}
		if inContent {
			content = append(content, &c.Column)
		} else if c.text {
			partitions = append(partitions, &c.Column)
		}
	}
	first := u.infos[max(0, slices.IndexFunc(u.infos, func(info *fileInfo) bool { return info.layout.Format == CSV }))].layout
	notices = slices.Concat(notices, textcol.DecideShares(content, &first.Conventions, origins), textcol.Decide(partitions, new(partitionConventions(first)), ","))
	for _, c := range u.columns {
		if c.declared {
			notices = append(notices, c.CloseDates(u.openDates(), &u.conventions, u.Syntax)...)
		} else if err := u.commonType(c); err != nil {
			return nil, err
		}
	}
	return notices, nil
}

// commonType widens a column to the types that Parquet and Arrow files give it.
func (u *union) commonType(c *column) error {
	if c.Profile.Empty() && slices.ContainsFunc(c.in, func(f *fileColumn) bool { return f != nil && f.stored != nil }) {
		c.Type = nil
	}
	var fallback arrow.DataType
	for file, f := range c.in {
		switch {
		case f == nil || f.stored == nil:
		case f.valueless: // writers guess the type of an all-NULL column
			if fallback == nil || fallback.ID() == arrow.STRING {
				fallback = f.stored
			}
		case c.Type == nil:
			c.Type = f.stored
		case !arrow.TypeEqual(c.Type, f.stored):
			common, err := scalar.CommonType(c.Type, f.stored)
			if err != nil {
				return inFile(u.infos[file].file, sqlstate.New(sqlstate.DatatypeMismatch, "column %q is of type %s, but of type %s in other files",
					c.Name, catalog.TypeName(f.stored), catalog.TypeName(c.Type)).
					WithHint("%s converts both.", u.Syntax.Option("types", catalog.QuoteIdent(c.Name)+" text")))
			}
			c.Type = common
		}
	}
	if c.Type == nil {
		c.Type = fallback
	}
	return nil
}

// layOut completes the layout and the parts of a file, and adds them to d.
func (u *union) layOut(file int, d *Dataset) error {
	info := u.infos[file]
	l, parts := info.layout, slices.Clone(info.parts)
	for p := range parts {
		parts[p].Bounds = make([]source.Bounds, len(u.columns))
	}
	var missing []string
	for i, c := range u.columns {
		f, from := c.in[file], Source{Field: -1}
		if f != nil {
			from = f.from
		} else if len(info.columns) > 0 && l.Format != JSON {
			missing = append(missing, strconv.Quote(c.Name))
		}
		share := c.Shares[u.origin[file]]
		if f != nil && f.profile != nil {
			from.Spelling = c.Spelling
			if share != nil {
				from.Spelling = share.Spelling
			}
			if l.Format == JSON || f.partition {
				from.Spelling.Marks = textcol.Marks{}
			}
			from.Spelling.Verbatim = u.keepsStrings(c, f, info)
			if c.Type == catalog.JSON {
				from.Spelling.Stored = c.storedType()
			}
		}
		from.storesText = f != nil && f.stored != nil && dateorder.Parses(f.stored, c.Type)
		if l.guessed && from.Field >= 0 && !c.Profile.IsText() {
			from.guessedFrom = c.Seen(share)
		}
		if c.table != nil {
			from.MaxLength = MaxLength(*c.table)
			from.NotNull, from.PlainNumeric = !c.table.Nullable, c.table.Metadata.FindKey(PlainNumericKey) >= 0
		}
		l.Columns = append(l.Columns, from)
		var bounds source.Bounds
		if from.Field < 0 {
			v, err := constant(d.Schema.Field(i), from, l)
			if err == nil {
				bounds, err = constantBounds(v)
			}
			if err != nil {
				return err
			}
		}
		for p := range parts {
			if f != nil && f.stored != nil {
				if bounds = info.parts[p].Bounds[from.Field]; !arrow.TypeEqual(f.stored, c.Type) {
					bounds.Range = nil
				}
			}
			parts[p].Bounds[i] = bounds
		}
	}
	if missing != nil {
		info.notice("the file lacks %s, so its rows have NULL there", strings.Join(missing, ", "))
	} else if len(info.columns) == 0 {
		info.notice("the file is empty")
	}
	d.Layouts, d.Parts = append(d.Layouts, l), append(d.Parts, parts)
	return nil
}

// MaxLength returns the value of a column's MaxLengthKey, or 0.
func MaxLength(column arrow.Field) int {
	text, _ := column.Metadata.GetValue(MaxLengthKey)
	limit, _ := strconv.Atoi(text) // 0 without the key
	return limit
}

func constantBounds(v *columnar.Vector) (source.Bounds, error) {
	if v.IsNull(0) {
		return source.Bounds{AllNull: true}, nil
	}
	v.Len = 2
	both, err := v.Flatten()
	return source.Bounds{Range: both, NoNulls: true}, err
}
