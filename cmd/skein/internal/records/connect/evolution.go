package connect

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/base/sqllex"
	"skein/internal/files/avroread"
)

// maxDefaultBytes keeps the definition of a wide table within its limit.
const maxDefaultBytes = 256

func avroField(record, field *avroread.Description) *Type {
	t := *FromAvro(field)
	t.Aliases = slices.DeleteFunc(slices.Clone(field.Aliases), func(name string) bool { return record.Fields[name] != nil })
	if text, ok := defaultText(field.Default, t.SQL); ok {
		t.Default = sqllex.QuoteString(text)
	}
	return &t
}

// defaultText returns the SQL text of a default that certainly fits its type. Registries do not all check that.
func defaultText(value any, dt arrow.DataType) (text string, ok bool) {
	switch v := value.(type) {
	case bool:
		return strconv.FormatBool(v), dt.ID() == arrow.BOOL
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64), holdsNumber(dt, v)
	case string:
		return v, arrow.TypeEqual(dt, catalog.Text) && len(v) <= maxDefaultBytes && !strings.ContainsRune(v, 0)
	case []any:
		if coltype.IsJSON(dt) {
			return "[]", len(v) == 0
		}
		return "{}", len(v) == 0 && dt.ID() == arrow.LIST
	case map[string]any:
		return "{}", len(v) == 0 && coltype.IsJSON(dt)
	}
	return "", false
}

func holdsNumber(dt arrow.DataType, x float64) bool {
	switch dt.ID() {
	case arrow.INT32:
		return x == math.Trunc(x) && x >= math.MinInt32 && x <= math.MaxInt32
	case arrow.INT64: // Larger ones were rounded when the schema was parsed.
		return x == math.Trunc(x) && math.Abs(x) < 1<<53
	case arrow.FLOAT32:
		return x == 0 || math.Abs(x) >= math.SmallestNonzeroFloat32 && math.Abs(x) <= math.MaxFloat32
	}
	return dt.ID() == arrow.FLOAT64
}
