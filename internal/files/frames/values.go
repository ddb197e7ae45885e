package frames

import (
	"math"
	"math/big"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/internal/types/coltype"
	"skein/planner"
)

// valueKind says how a condition writes its values. A number is exact, as in "3" or "7/2".
type valueKind string

const (
	numberKind  valueKind = "number"
	instantKind valueKind = "instant" // a number of seconds since 1970 in UTC
	textKind    valueKind = "text"    // ordered by its bytes
	booleanKind valueKind = "boolean" // "true" or "false"
)

// maxExactDouble is the bound up to which a double holds every integer.
const maxExactDouble = 1 << 53

// kindOf returns the kind of a column, or "" if no condition compares it. A float has none, because the statistics by
// which a client skips files ignore NaN.
func kindOf(dt arrow.DataType) valueKind {
	switch id := dt.ID(); {
	case isWhole(dt):
		return numberKind
	case id == arrow.DATE32 || id == arrow.TIMESTAMP:
		return instantKind
	case id == arrow.STRING:
		return textKind
	case id == arrow.BOOL:
		return booleanKind
	}
	return ""
}

func isWhole(dt arrow.DataType) bool {
	decimal, ok := dt.(*arrow.Decimal128Type)
	return arrow.IsInteger(dt.ID()) || ok && decimal.Scale == 0
}

// comparedColumn returns the column that compares with a constant as e does, or nil.
func comparedColumn(e planner.Expr) *planner.Column {
	switch e := e.(type) {
	case *planner.Column:
		return e
	case *planner.Cast:
		if keepsValues(e.Arg.Type(), e.DataType) {
			return comparedColumn(e.Arg)
		}
	}
	return nil
}

// keepsValues reports whether a cast changes no value. A double rounds only integers beyond the constants that encode accepts.
func keepsValues(from, to arrow.DataType) bool {
	if kindOf(from) == instantKind && kindOf(to) == instantKind {
		return tick(to) <= tick(from)
	}
	if to.ID() == arrow.FLOAT64 {
		return arrow.IsInteger(from.ID())
	}
	return isWhole(from) && (arrow.IsInteger(to.ID()) || to.ID() == arrow.DECIMAL128)
}

// tick returns the unit of a date or a timestamp.
func tick(dt arrow.DataType) time.Duration {
	if timestamp, ok := dt.(*arrow.TimestampType); ok {
		return timestamp.Unit.Multiplier()
	}
	return 24 * time.Hour
}

func isInfinite(l *planner.Literal) bool {
	ticks, ok := l.Value.(int64)
	return ok && coltype.InfinitySign(l.DataType, ticks) != 0
}

// encode writes a constant for a column of a kind. It fails for NULL, and for what the kind cannot express.
func encode(l *planner.Literal, kind valueKind) (string, bool) {
	switch value := l.Value.(type) {
	case bool:
		return strconv.FormatBool(value), kind == booleanKind
	case string:
		return value, kind == textKind && l.DataType.ID() == arrow.STRING && utf8.ValidString(value)
	case int64:
		if kindOf(l.DataType) != instantKind {
			return strconv.FormatInt(value, 10), kind == numberKind && arrow.IsInteger(l.DataType.ID())
		}
		seconds := big.NewRat(int64(tick(l.DataType)), int64(time.Second))
		return seconds.Mul(seconds, big.NewRat(value, 1)).RatString(), kind == instantKind && !isInfinite(l)
	case float64:
		if kind == numberKind && math.Abs(value) < maxExactDouble {
			return new(big.Rat).SetFloat64(value).RatString(), true
		}
	case decimal128.Num:
		if decimal, ok := l.DataType.(*arrow.Decimal128Type); ok && kind == numberKind {
			return new(big.Rat).SetFrac(value.BigInt(), decimal128.GetScaleMultiplier(int(decimal.Scale)).BigInt()).RatString(), true
		}
	}
	return "", false
}
