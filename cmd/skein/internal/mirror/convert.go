package mirror

import (
	"fmt"
	"strings"
)

// convert returns a value as Skein stores it.
func (c *column) convert(value cell) cell {
	switch {
	case value.kind != present || !c.Target.Trimmed && !c.Target.Rounded:
	case c.Arrays > 0:
		value.text = arrayElement.ReplaceAllStringFunc(value.text, func(element string) string {
			if element[0] == '"' { // Only text is quoted.
				return strings.TrimRight(element[:len(element)-1], " ") + element[:1]
			}
			return c.convertElement(element)
		})
	default:
		value.text = c.convertElement(value.text)
	}
	return value
}

func (c *column) convertElement(text string) string {
	if c.Target.Trimmed {
		return strings.TrimRight(text, " ")
	}
	return round(text, c.Target.Scale)
}

// converted returns the expression with which PostgreSQL prints a value as Skein does.
func (c *column) converted(value string) string {
	var array string
	if c.Arrays > 0 {
		array = "[]"
	}
	switch {
	case c.Target.Trimmed:
		return value + "::text" + array
	case c.Target.Precision > 0:
		return fmt.Sprintf("%s::numeric(1000,%d)%s", value, c.Target.Scale, array)
	}
	return value
}

// round rounds a plain decimal number to some places, with halves away from zero.
func round(number string, places int) string {
	point := strings.IndexByte(number, '.')
	if point < 0 || len(number)-point-1 <= places {
		return number
	}
	unsigned, negative := strings.CutPrefix(number[:point+1+places], "-")
	digits := []byte("0" + strings.TrimSuffix(unsigned, "."))
	for i := len(digits) - 1; number[point+1+places] >= '5'; i-- {
		if digits[i] == '9' {
			digits[i] = '0'
		} else if digits[i] != '.' {
			digits[i]++
			break
		}
	}
	rounded := strings.TrimPrefix(string(digits), "0")
	if negative && strings.Trim(rounded, "0.") != "" {
		return "-" + rounded
	}
	return rounded
}
