package records

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"

	"skein/catalog"
	"skein/cmd/skein/internal/load"
	"skein/cmd/skein/internal/records/connect"
	"skein/internal/files/reader"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// Bounds of the names of fields whose columns a target remembers.
const (
	maxCachedNames     = 10_000
	maxCachedNameBytes = 256
)

// target is a table with the origin of each column.
type target struct {
	columns []column
	sent    *arrow.Schema
	// These have ordinals of columns.
	key      []int // nil if records are appended
	parts    []int // filled from parts of the record other than its fields
	optional []int // the server fills them if a row lacks them
	fillable []int // those of optional that a step can have with gaps

	cascades, cascadesUpdates bool // see Table

	find   func(name string) int
	byName map[string]int

	table     Table
	evolution *evolution
	trial     *Decoder // see trialFor
}

type column struct {
	arrow.Field
	origin      origin
	inKey       bool
	isFillable  bool
	isPadded    bool
	isJSON      bool
	isInteger   bool
	loss        lossCheck // or nil
	constraints reader.Source
	// The encodings of a value without a schema, and of a value whose schema names none.
	schemaless, unlabeled *connect.Type

	note      Note
	inferred  bool // records can change its type
	evolution *evolution
	// fits has the needs of declared types, and lastFit those of lastType.
	fits     map[*connect.Type]*declaredFit
	lastType *connect.Type
	lastFit  *declaredFit
}

func newTarget(table Table, o *Options) (*target, error) {
	schema := columnsOf(table.Schema)
	t := &target{sent: load.SentSchema(schema), find: columnFinder(schema), byName: map[string]int{}}
	t.cascades, t.cascadesUpdates = table.Cascades, table.CascadesUpdates
	for i, f := range schema.Fields() {
		c := column{Field: f, isJSON: coltype.IsJSON(f.Type), isInteger: arrow.IsInteger(f.Type.ID()), loss: lossCheckOf(f.Type)}
		c.constraints = reader.Source{NotNull: !f.Nullable, MaxLength: reader.MaxLength(f)}
		if slices.Contains(table.Generated, f.Name) {
			c.origin = fromServer
		}
		if c.origin == fromServer || slices.Contains(table.Defaults, f.Name) {
			t.optional = append(t.optional, i)
		}
		c.isPadded = slices.Contains(table.Padded, f.Name)
		c.isFillable = slices.Contains(table.Fillable, f.Name)
		if c.isFillable {
			t.fillable = append(t.fillable, i)
		}
		t.columns = append(t.columns, c)
	}
	if err := cmp.Or(t.setParts(o), t.setEncodings(o)); err != nil {
		return t, err
	}
	if t.setNotes(table, o); !o.upserts() {
		return t, nil
	}
	return t, t.setKey(table.Key)
}

// setNotes lets fields find columns by the other names that they have had.
func (t *target) setNotes(table Table, o *Options) {
	t.table, t.evolution = table, &evolution{survey: newSurvey(), split: map[string]bool{}, reused: map[string]bool{}}
	t.evolution.zoneChangesHashes = o.VersionBy != "" && cmp.Or(table.Zone, "UTC") != "UTC"
	byField, byColumn := map[string]int{}, t.find
	for at := range t.columns {
		c := &t.columns[at]
		c.note, c.evolution = o.Unsaved.of(table.Schema.Field(at)), t.evolution
		c.inferred = o.Widens && c.origin == fromField && c.note.Inferred == catalog.TypeName(c.Type)
		for _, name := range c.note.Fields {
			byField[name] = at
		}
	}
	t.find = func(name string) int {
		at := byColumn(name)
		if noted, ok := byField[name]; ok && at < 0 {
			return noted
		}
		return at
	}
}

// columnFinder matches names as the loader does, except that leading underscores count. They mark metadata, such as _id.
func columnFinder(schema *arrow.Schema) func(name string) int {
	marked := func(name string) string {
		rest := strings.TrimLeft(name, "_")
		return strings.Repeat("\x00", len(name)-len(rest)) + rest
	}
	fields := schema.Fields()
	for i := range fields {
		fields[i].Name = marked(fields[i].Name)
	}
	find := reader.ColumnFinder(arrow.NewSchema(fields, nil))
	return func(name string) int { return find(marked(name)) }
}

// columnsOf returns the SQL types of a table. Packed types get theirs too, so that equal keys have equal bytes.
func columnsOf(schema *arrow.Schema) *arrow.Schema {
	fields := load.SQLColumns(schema).Fields()
	for i, f := range schema.Fields() {
		name, _ := f.Metadata.GetValue(flightsql.TypeNameKey)
		if dt, err := catalog.ParseType(name); err == nil && coltype.IsPacked(dt) {
			fields[i].Type, fields[i].Metadata = dt, arrow.Metadata{}
		}
	}
	return arrow.NewSchema(fields, nil)
}

func (t *target) named(by, name string) (int, error) {
	at := t.find(name)
	if at < 0 {
		return at, sqlstate.New(sqlstate.UndefinedColumn, "%s names the column %q, which the table lacks", by, name)
	}
	return at, nil
}

func (t *target) setParts(o *Options) error {
	for _, p := range o.parts() {
		at, err := t.named(p.flag, p.column)
		if err != nil {
			return err
		}
		c := &t.columns[at]
		if c.origin != fromField {
			return sqlstate.New(sqlstate.InvalidParameter, "%s names the column %q, which is generated or named by another flag", p.flag, c.Name)
		}
		if !c.holds(p.origin) {
			return sqlstate.New(sqlstate.DatatypeMismatch, "%s names the column %q of type %s", p.flag, c.Name, catalog.TypeName(c.Type)).
				WithHint("Use a column of type %s.", catalog.TypeName(p.typ))
		}
		c.origin, t.parts = p.origin, append(t.parts, at)
	}
	return nil
}

func (c *column) holds(o origin) bool {
	switch id := c.Type.ID(); {
	case id == arrow.STRING, o == fromKey:
		return true
	case o == fromValue:
		return c.isJSON
	case o == fromTime:
		return id == arrow.TIMESTAMP
	default:
		return c.isInteger || arrow.IsDecimal(id) || coltype.IsNumeric(c.Type)
	}
}

func (t *target) setEncodings(o *Options) error {
	units, err := o.epochUnits()
	if err != nil {
		return err
	}
	own := make([]int64, len(t.columns))
	for name, perSecond := range units {
		if name == "" {
			continue
		}
		at, err := t.named("--epoch-unit", name)
		if err != nil {
			return err
		}
		own[at] = perSecond
	}
	for i := range t.columns {
		c, perSecond := &t.columns[i], cmp.Or(own[i], units[""])
		c.unlabeled = connect.Assumptions{PerSecond: perSecond}.For(c.Type)
		c.schemaless = connect.Assumptions{PerSecond: perSecond, Debezium: o.Debezium, Decimals: o.Decimals}.For(c.Type)
	}
	return nil
}

func (t *target) setKey(names []string) error {
	if len(names) == 0 {
		return sqlstate.New(sqlstate.InvalidTableDefinition, "--upsert and --debezium need a table with a primary key")
	}
	for _, name := range names {
		at, err := t.named("the primary key", name)
		if err != nil {
			return err
		}
		if o := t.columns[at].origin; o == fromServer || o == fromValue {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "column %q of the primary key is generated or holds the whole value, so a tombstone cannot find its row", name)
		}
		t.columns[at].inKey, t.key = true, append(t.key, at)
	}
	return nil
}

// columnOf returns the column of a field, or -1. It tries the likely column first.
func (t *target) columnOf(name []byte, likely int) int {
	if likely < len(t.columns) && t.columns[likely].Name == string(name) {
		return likely
	}
	at, ok := t.byName[string(name)]
	if ok {
		return at
	}
	if len(t.byName) >= maxCachedNames {
		clear(t.byName)
	}
	if at = t.find(string(name)); len(name) <= maxCachedNameBytes {
		t.byName[string(name)] = at
	}
	return at
}

// columnOfField is columnOf, but then tries the field's aliases.
func (t *target) columnOfField(name []byte, object document, likely int) int {
	at, typ := t.columnOf(name, likely), object.typ.Field(name)
	if typ == nil || len(typ.Aliases) == 0 {
		return at
	}
	for i := 0; at < 0 && i < len(typ.Aliases); i++ {
		at = t.columnOf([]byte(typ.Aliases[i]), likely)
	}
	if at >= 0 {
		t.relate(at, name, typ.Aliases, object)
	}
	return at
}

// prefersAnother reports whether another field of an object has the column's exact name, or else a later one of its noted names.
func (c *column) prefersAnother(name []byte, object document) bool {
	if c.Name == string(name) {
		return false
	}
	later := c.note.Fields[slices.Index(c.note.Fields, string(name))+1:]
	has := func(other string) bool { return object.Field([]byte(other)).Exists() }
	return has(c.Name) || slices.ContainsFunc(later, has)
}

// encodingOf returns the type by which a value for the column is rewritten.
func (c *column) encodingOf(d document) *connect.Type {
	switch {
	case d.typ == nil:
		return c.schemaless
	case d.typ.Encoded():
		return d.typ
	}
	return c.unlabeled
}
