package connect

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/jsondoc"
	"skein/internal/base/sqllex"
	"skein/internal/exec/scalar/casts"
	"skein/internal/files/avroread"
	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
	"skein/internal/types/coltype"
)

// maxDefaultBytes keeps the definition of a wide table within its limit.
const maxDefaultBytes = 256

// The reasons why the default of a field may differ from the values that the source has given its earlier rows.
const (
	doubtUnfit   = "has a default in the records' schema that is too long or does not fit its type, so rows from before the field have NULL"
	doubtStandIn = "has a default in the records' schema that Debezium sends in place of a function such as now(), so rows from before the field have NULL; take a snapshot to fill them"
	doubtZero    = "has the default zero or empty, which Debezium also sends in place of a function such as nextval(); if the source uses one, take a snapshot to correct the rows from before the field"
)

// Default is the default of a field.
type Default struct {
	SQL   string // or ""
	Doubt string // completes a warning about the field's column, or is ""
}

func avroField(record, field *avroread.Description) *Type {
	t := *FromAvro(field)
	t.Aliases = slices.DeleteFunc(slices.Clone(field.Aliases), func(name string) bool { return record.Fields[name] != nil })
	t.initial, t.label, t.sourceType = field.Default, field.Label, field.SourceType
	t.captured = record.Label != ""
	return &t
}

func jsonField(field *jsonSchema) *Type {
	t := field.resolve()
	if len(field.Default) == 0 || string(field.Default) == "null" {
		return t
	}
	own := *t
	own.initial, own.label, own.sourceType = field.Default, field.Name, field.Parameters[avroread.SourceTypeParameter]
	own.captured = true
	return &own
}

// HasDefault reports whether the schema gives a field a default other than null.
func (t *Type) HasDefault() bool { return t != nil && t.initial != nil }

// Default returns a field's default for a column of its type.
func (t *Type) Default() Default {
	if !t.HasDefault() {
		return Default{}
	}
	text, ok := t.defaultText()
	switch {
	case !ok || len(text) > maxDefaultBytes:
		return Default{Doubt: doubtUnfit}
	case t.isStandIn(text):
		return Default{Doubt: doubtStandIn}
	case t.captured && t.SQL.ID() != arrow.LIST && (text == "{}" || strings.Trim(text, "0.:") == ""):
		return Default{SQL: sqllex.QuoteString(text), Doubt: doubtZero}
	}
	return Default{SQL: sqllex.QuoteString(text)}
}

// isStandIn reports whether a default is one that Debezium makes up for a function, and that tables hardly have.
func (t *Type) isStandIn(text string) bool {
	if strings.HasSuffix(strings.ToLower(t.sourceType), "serial") {
		return true
	}
	if namedTypes[t.label] == nil { // Avro's own logical types mean what they say.
		return false
	}
	switch t.SQL.ID() {
	case arrow.DATE32, arrow.TIMESTAMP, arrow.TIME64, arrow.FIXED_SIZE_BINARY:
		return strings.Trim(strings.TrimPrefix(text, "1970-01-01"), "0:+- ") == ""
	}
	return false
}

// defaultText returns the SQL text of the default, if that certainly fits the type.
func (t *Type) defaultText() (_ string, ok bool) {
	v, err := new(jsondoc.Parser).ParseTop(t.initial)
	if err == nil {
		v, err = new(Rewriter).Rewrite(v, t)
	}
	if err != nil {
		return "", false
	}
	return sqlText(v, t.SQL)
}

// sqlText converts a JSON value as that of a record would be, and spells the result.
func sqlText(v jsondoc.Value, dt arrow.DataType) (_ string, ok bool) {
	if list, isList := dt.(*arrow.ListType); isList {
		return listText(v.Raw(), list.Elem())
	}
	text, kind := v.Raw(), textrows.Document
	if !coltype.IsJSON(dt) {
		var err error
		if text, err = v.Text(); err != nil || !v.Kind().Scalar() {
			return "", false
		}
		kind = textrows.Quoted
	}
	converter, err := textcol.NewConverter("", dt, textcol.Spelling{}, &textcol.Conventions{JSON: true})
	if err != nil {
		return "", false
	}
	block := &textrows.Block{Data: text, Cells: []textrows.Cell{textrows.NewCell(kind, 0, len(text))}}
	vector := converter.Convert(block, 0, 1, func(int, error) bool { return false })
	if vector == nil || vector.IsNull(0) {
		return "", false
	}
	return string(casts.Appender(vector.Type)(nil, vector, 0)), true
}

var arrayEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func listText(array []byte, element arrow.DataType) (_ string, ok bool) {
	v, err := new(jsondoc.Parser).ParseTop(array)
	if err != nil || v.Kind() != jsondoc.Array || v.Len() > maxDefaultBytes {
		return "", false
	}
	var texts []string
	for e := v.First(); e.Exists(); e = e.Next() {
		text := "NULL"
		if e.Kind() != jsondoc.Null {
			if text, ok = sqlText(e, element); !ok {
				return "", false
			}
			text = `"` + arrayEscapes.Replace(text) + `"`
		}
		texts = append(texts, text)
	}
	return "{" + strings.Join(texts, ",") + "}", true
}
