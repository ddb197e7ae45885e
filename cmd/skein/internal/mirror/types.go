package mirror

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"skein/internal/base/sqllex"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

const (
	maxDigits = 38
	// modifierOffset is what PostgreSQL adds to the modifiers of varchar and numeric.
	modifierOffset = 4
	textHint       = "Store the column as text with --text TABLE.COLUMN, or give --recopy without --numeric-scale for a plain numeric."
)

// sqlType is a column's type in Skein.
type sqlType struct {
	Name string
	// Precision is 0 unless the type, or its element, is a decimal.
	Precision, Scale int `json:",omitempty"`
	// Numeric means that it is a numeric, which holds each value of the source with its scale.
	Numeric bool `json:",omitempty"`
	// Rounded means that the source can have more places. Trimmed means that the padding of char(n) is removed.
	Rounded, Trimmed bool `json:",omitempty"`
	// Enum means that createEnums chooses the name.
	Enum                 bool   `json:",omitempty"`
	EnumSchema, EnumName string `json:",omitempty"`
}

// widens reports whether ALTER COLUMN from an old type gives the values that a new copy would.
// PostgreSQL has changed the source's type without a rewrite, so no value becomes too long.
func (t sqlType) widens(old sqlType) bool {
	if t.Numeric || old.Numeric { // A decimal of 38 digits may have another scale than its source.
		return t.Numeric && (old.Numeric || old.Precision > 0 && old.Precision < maxDigits)
	}
	return t.Enum == old.Enum && t.Trimmed == old.Trimmed && (t.Precision == 0) == (old.Precision == 0) &&
		(t.Scale == old.Scale || t.Scale > old.Scale && !old.Rounded)
}

// sameTypes lists the types that Skein also has. Any other type is stored as text.
var sameTypes = map[uint32]string{
	pgtype.BoolOID: "boolean", pgtype.Int2OID: "smallint", pgtype.Int4OID: "integer", pgtype.Int8OID: "bigint", pgtype.OIDOID: "bigint",
	pgtype.Float4OID: "real", pgtype.Float8OID: "double precision", pgtype.ByteaOID: "bytea", pgtype.UUIDOID: "uuid",
	pgtype.DateOID: "date", pgtype.TimeOID: "time", pgtype.TimestampOID: "timestamp", pgtype.TimestamptzOID: "timestamptz",
	pgtype.IntervalOID: "interval", pgtype.JSONOID: "json", pgtype.JSONBOID: "jsonb",
}

// typeOf chooses a column's type. Without native, enums and char(n) are stored as release 0.3 does.
func typeOf(t *table, c *column, want selection, native bool) sqlType {
	result := sqlType{Name: "text"}
	// Skein allows no arrays or documents in a key, and cannot look an array up in a list.
	badKey := t.inKey(c.Name) && (c.Arrays > 0 || c.Base == pgtype.JSONBOID)
	if badKey || c.Arrays > 1 {
		return result
	}
	modifier := int(c.BaseModifier) - modifierOffset
	switch name, same := sameTypes[c.Base]; {
	case same:
		result.Name = name
	case c.Base == pgtype.NumericOID && want.OwnScales && numericName(modifier) != "":
		result.Name, result.Numeric = numericName(modifier), true
	case c.Base == pgtype.NumericOID:
		result.Precision, result.Scale = decimalOf(modifier, want.NumericScale)
		// Rounded keys could collide.
		result.Rounded = (modifier < 0 || scaleOf(modifier) > result.Scale) && !t.inKey(c.Name)
		result.Name = fmt.Sprintf("decimal(%d,%d)", result.Precision, result.Scale)
	case (c.Base == pgtype.VarcharOID || c.Base == pgtype.BPCharOID) && modifier > 0 && c.Arrays == 0:
		result.Name = fmt.Sprintf("varchar(%d)", modifier)
	}
	result.Name += c.brackets()
	result.Enum, result.Trimmed = native && c.Labels != nil, native && c.Base == pgtype.BPCharOID
	return result
}

// declaration is the type in a column's definition. It distinguishes a varchar without a length from text. A char(n)
// stays a varchar(n), because the mirror matches and verifies rows by their text without padding.
func (c *column) declaration() string {
	if c.Base == pgtype.VarcharOID && c.BaseModifier < 0 && c.Target.Name == "text"+c.brackets() {
		return "varchar" + c.brackets()
	}
	return c.Target.Name
}

// brackets ends the name of an array type.
func (c *column) brackets() string {
	return strings.Repeat("[]", min(c.Arrays, 1)*max(c.Dimensions, 1))
}

// scaleOf returns the scale in a numeric's modifier, which is an 11-bit signed number.
func scaleOf(modifier int) int { return (modifier&0x7ff ^ 0x400) - 0x400 }

// numericName returns the type for a numeric that no decimal holds, or else "". Flight clients read it as the decimal
// that decimalOf gives by default.
func numericName(modifier int) string {
	precision, scale := modifier>>16, scaleOf(modifier)
	switch {
	case modifier < 0:
		return "numeric"
	case max(precision, scale, precision-scale) <= maxDigits:
		return ""
	case scale > numeric.KeyScale && precision-scale < maxDigits-numeric.KeyScale: // The declaration would give Flight more places.
		return "numeric"
	}
	return fmt.Sprintf("numeric(%d,%d)", precision, scale)
}

// stored returns the expression for a column of the table t in Skein. Finalizing an upgrade can make a decimal a numeric,
// whose text differs.
func (c *column) stored() string {
	if c.Target.Precision == maxDigits {
		return sqllex.QuoteName("t", c.Name) + "::" + c.Target.Name
	}
	return sqllex.QuoteName("t", c.Name)
}

// decimalOf chooses the decimal for a numeric. A negative modifier means that it has no precision.
func decimalOf(modifier, defaultScale int) (precision, scale int) {
	if modifier < 0 {
		return maxDigits, defaultScale
	}
	precision, scale = modifier>>16, scaleOf(modifier)
	precision, scale = max(precision, scale, precision-scale), max(scale, 0)
	if precision > maxDigits {
		return maxDigits, min(scale, defaultScale)
	}
	return precision, scale
}

// check refuses a number that Skein would round or cannot hold. Skein checks the values of all other types.
func (c *column) check(t *table, value string) error {
	if c.Target.Precision == 0 {
		return nil
	}
	for number := range strings.FieldsFuncSeq(value, isArrayDelimiter) {
		if number == "NULL" || number[0] == '[' { // Skein refuses the bounds of an array.
			continue
		}
		whole, fraction, _ := strings.Cut(trimZeros(number), ".")
		whole = strings.TrimLeft(whole, "-0")
		if strings.ContainsAny(whole, "NI") || len(whole) > c.Target.Precision-c.Target.Scale || len(fraction) > c.Target.Scale {
			return sqlstate.New(sqlstate.NumericOutOfRange, "the value %.80s of %s.%s does not fit %s", number, t, sqllex.QuoteName(c.Name), c.Target.Name).WithHint(textHint)
		}
	}
	return nil
}

// arrayElement matches a quoted or a plain element of an array, and escaped matches a character that a quoted one escapes.
var (
	arrayElement = regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*"|[^{},"]+`)
	escaped      = regexp.MustCompile(`(?s)\\(.)`)
)

// lacksLabel reports whether the column is an enum or an enum array, and the value has an unknown label.
func (c *column) lacksLabel(value string) bool {
	return c.Labels != nil && !c.hasLabels(value, c.Arrays)
}

func (c *column) hasLabels(value string, arrays int) bool {
	if arrays == 0 {
		for _, label := range c.Labels {
			if label == value {
				return true
			}
		}
		return false
	}
	_, elements, _ := strings.Cut(value, "{") // Bounds may precede it.
	for _, element := range arrayElement.FindAllString(elements, -1) {
		if element == "NULL" {
			continue
		}
		if element[0] == '"' {
			element = escaped.ReplaceAllString(element[1:len(element)-1], "$1")
		}
		if !c.hasLabels(element, arrays-1) {
			return false
		}
	}
	return true
}

// canonical returns one spelling for all values that Skein stores alike.
func (c *column) canonical(value string) string {
	if c.Target.Precision == 0 {
		return value
	}
	return join(strings.Split(value, ","), ",", func(_ int, element string) string {
		number := strings.TrimRight(element, "}")
		return trimZeros(number) + element[len(number):]
	})
}

func isArrayDelimiter(r rune) bool { return r == '{' || r == '}' || r == ',' }

func trimZeros(number string) string {
	if !strings.Contains(number, ".") {
		return number
	}
	return strings.TrimSuffix(strings.TrimRight(number, "0"), ".")
}
