package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/sqlstate"
)

// ErrNoSample says that no record of a sample shows the columns.
var ErrNoSample = errors.New("no record has fields to make columns from")

// Design returns the columns and the primary key of a new table for records like those of a sample. key is the
// primary key that the user asks for, or nil, and sortKey names columns that must exist too. Bad records do not count.
//
// If the caller adds columns, the table is that of the first usable record, so it does not depend on the sample's length.
func Design(ctx context.Context, sample []Record, o Options, key, sortKey []string) (_ []Addition, primaryKey []string, _ error) {
	in, err := observe(ctx, sample, o, key)
	if err != nil {
		return nil, nil, err
	}
	columns, key, err := in.table(key)
	if err != nil {
		return nil, nil, err
	}
	return in.additions(columns, key, sortKey), key, nil
}

// observe fails with ErrNoSample unless a sample shows the columns.
func observe(ctx context.Context, sample []Record, o Options, key []string) (*inference, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	in := &inference{options: &o, events: newEventReader(&o), values: newSurvey(), keys: newSurvey()}
	var firstBad error
	for i := range sample {
		err := in.add(ctx, &sample[i])
		if isOutage(err) || ctx.Err() != nil {
			return nil, cmp.Or(ctx.Err(), err)
		}
		firstBad = cmp.Or(firstBad, err)
	}
	in.values.fields = slices.DeleteFunc(in.values.fields, func(f *surveyed) bool { return in.events.deletions.isMarker(f.name) })
	in.values.preferFormerNames()
	if o.MaxColumns > 0 {
		in.omitUndecided(key)
	}
	needsFields, needsKeys := o.ValueColumn == "", o.Upsert && o.KeyColumn == ""
	if needsFields && len(in.values.fields) == 0 || needsKeys && in.usable == 0 {
		if firstBad != nil {
			return nil, fmt.Errorf("%w: %v", ErrNoSample, firstBad)
		}
		return nil, ErrNoSample
	}
	return in, nil
}

// table returns the columns that hold the whole sample.
func (in *inference) table(key []string) (columns []Column, primaryKey []string, _ error) {
	if len(key) == 0 && in.options.upserts() {
		if key = in.defaultKey(); key == nil {
			return nil, nil, sqlstate.New(sqlstate.InvalidTableDefinition, "the keys of the records do not name the columns of a primary key").
				WithHint("Give --primary-key, or --key-column to store the keys as they are.")
		}
	}
	return in.withKey(in.columns(), key)
}

// inference is what a sample shows.
type inference struct {
	options      *Options
	events       *eventReader
	values, keys *survey
	usable       int      // records
	keyFields    []string // of the first key that has fields
	scalarKey    arrow.DataType
	binaryKeys   bool
}

func (in *inference) add(ctx context.Context, record *Record) error {
	var e event
	err := in.events.each(ctx, record, &e, func() error {
		if !e.marked.Exists() { // The fields of such a deletion are not stored.
			in.values.addObject(e.after)
		}
		in.values.addObject(e.before)
		return nil
	})
	if err != nil || record.Value == nil {
		return err
	}
	in.usable++
	if !in.options.upserts() && in.options.KeyColumn == "" {
		return nil
	}
	switch key, err := in.events.key(ctx, record); {
	case err != nil:
		in.binaryKeys = in.options.guessesKeys()
		return err
	case key.isNull():
	case key.hasFields():
		if names := in.keys.addObject(key); in.keyFields == nil {
			in.keyFields = names
		}
	case key.typ != nil:
		in.scalarKey = commonType(in.scalarKey, key.typ.SQL)
	default:
		in.scalarKey = catalog.Text
	}
	return nil
}

// omitUndecided leaves some fields to --add-columns, unless a flag names them: those that have had only nulls, and later spellings.
func (in *inference) omitUndecided(key []string) {
	units, _ := in.options.epochUnits() // Check has accepted them.
	var named []Column
	for _, name := range slices.AppendSeq(slices.Clone(key), maps.Keys(units)) {
		named = append(named, Column{Name: name})
	}
	in.values.fields = slices.DeleteFunc(in.values.fields, func(f *surveyed) bool {
		return f.declared == nil && f.profile.Empty() && findColumn(named, f.name) < 0
	})
	slices.SortStableFunc(in.values.fields, func(x, y *surveyed) int { return x.position() - y.position() })
	in.values.omitLaterSpellings(named)
}

// additions returns the columns of a table that can be widened, without those that --add-columns will add at their records.
func (in *inference) additions(columns []Column, key, sortKey []string) (all []Addition) {
	o := in.options
	units, _ := o.epochUnits() // Check has accepted them.
	surveyed := slices.Concat(in.values.additions(), in.keys.additions())
	names := func(c Column) func(string) bool {
		return func(name string) bool { return name != "" && plainName(name) == plainName(c.Name) }
	}
	for _, c := range columns {
		a, isKey := Addition{Column: c}, slices.Contains(key, c.Name)
		isField, hasUnit := c.Records > 0, slices.ContainsFunc(slices.Collect(maps.Keys(units)), names(c))
		if isField && !hasUnit && len(columns) <= MaxNotedColumns {
			isDue := o.MaxColumns == 0 || isKey || slices.ContainsFunc(sortKey, names(c)) || in.values.isInFirstRecord(c.Name)
			if !isDue {
				continue
			}
			a = surveyed[slices.IndexFunc(surveyed, func(s Addition) bool { return s.Name == c.Name })]
		}
		if isKey { // Its default would give different rows one key. Debezium has one for each serial column.
			a.Default = ""
		}
		if isKey && a.Type == catalog.TypeName(catalog.JSONB) {
			a.Type, a.Note = catalog.TypeName(catalog.Text), Note{JSON: true}
		}
		all = append(all, a)
	}
	return all
}

func (in *inference) defaultKey() []string {
	if o := in.options; o.KeyColumn != "" && !o.Debezium {
		return []string{o.KeyColumn}
	}
	return in.keyFields
}

// columns returns the columns for the fields and the parts of records.
func (in *inference) columns() (columns []Column) {
	if in.options.ValueColumn == "" {
		columns = in.values.columns()
	}
	units, _ := in.options.epochUnits() // Check has accepted them.
	for name := range units {
		if at := findColumn(columns, name); at >= 0 && name != "" {
			columns[at].Type, columns[at].Default = catalog.TypeName(instant), ""
		}
	}
	for _, p := range in.options.parts() {
		switch {
		case p.origin != fromKey:
		case in.binaryKeys:
			p.typ = catalog.Bytea
		case in.scalarKey != nil && in.keyFields == nil:
			p.typ = in.scalarKey
		}
		columns = slices.DeleteFunc(columns, func(c Column) bool { return c.Name == p.column })
		columns = append(columns, Column{Name: p.column, Type: catalog.TypeName(p.typ)})
	}
	return columns
}

// withKey finds the columns of a primary key, and adds those that only an upsert fills.
func (in *inference) withKey(columns []Column, key []string) (_ []Column, names []string, _ error) {
	var spare []Column
	if in.options.upserts() {
		spare = append(in.values.columns(), in.keys.columns()...)
		if in.scalarKey != nil && len(key) == 1 && findColumn(spare, key[0]) < 0 {
			spare = append(spare, Column{Name: key[0], Type: catalog.TypeName(in.scalarKey)})
		}
	}
	added := 0
	for _, name := range key {
		if at := findColumn(columns, name); at >= 0 {
			names = append(names, columns[at].Name)
			continue
		}
		at := findColumn(spare, name)
		if at < 0 {
			return nil, nil, sqlstate.New(sqlstate.UndefinedColumn, "the records fill no column %q for the primary key", name)
		}
		columns, names = slices.Insert(columns, added, spare[at]), append(names, spare[at].Name)
		added++
	}
	return columns, names, nil
}

// findColumn matches a name as a Decoder does.
func findColumn(columns []Column, name string) int {
	fields := make([]arrow.Field, len(columns))
	for i, c := range columns {
		fields[i] = arrow.Field{Name: c.Name, Type: arrow.Null}
	}
	return columnFinder(arrow.NewSchema(fields, nil))(name)
}
