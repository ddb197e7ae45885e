package scalar

import (
	"math/big"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/exec/kernel"
)

// The scales that decide which places a result keeps when its type would pass 38 digits.
const (
	quotientScale = 16 // the least scale of a quotient
	keptScale     = 18 // no result goes below this scale, unless a constant needs the room
	roundedScale  = 22 // of a result that must be rounded and may be of any size
	exactScale    = 26 // an exact result with so many places is never rounded
	// UnboundedScale is the scale of plain NUMERIC under PostgreSQL's rules, and takes the
	// place of keptScale there. It leaves room for every BIGINT.
	UnboundedScale = 19
)

// Digits is what is known about the values of a decimal expression. The type alone says
// too little: rate/100 is a DECIMAL(38,16), but it is small and ends in zeros.
type Digits struct {
	precision, scale int

	limit    *big.Int // bounds the magnitude of the unscaled values; never modified
	constant bool     // limit is the magnitude of the one value
	places   int      // all later digits are zero; negative for multiples of ten
	stated   int      // the most places of a column or constant in the expression
	nominal  int      // the scale if no operation had given up places
	rounded  bool     // an operation may have rounded
}

// DigitsOf describes any value of an integer or decimal type.
func DigitsOf(dt arrow.DataType) Digits {
	p, s, _ := kernel.DecimalParts(decimalFor(dt))
	return Digits{precision: p, scale: s, limit: greatest(p), places: s, stated: s, nominal: s}
}

func greatest(precision int) *big.Int { return i128.Pow10[precision].Sub(i128.From64(1)).Big() }

// Type returns the decimal type of the values.
func (d Digits) Type() arrow.DataType { return catalog.Decimal(d.precision, d.scale) }

// WithValue narrows d to one unscaled value.
func (d Digits) WithValue(x i128.Int) Digits {
	d.limit, d.constant = x.Abs().Big(), true
	text := d.limit.String()
	d.places = d.scale - (len(text) - len(strings.TrimRight(text, "0")))
	d.stated = min(d.stated, d.places)
	return d
}

// As describes the values after a cast to a decimal type.
func (d Digits) As(dt arrow.DataType) Digits {
	to := DigitsOf(dt)
	if to.scale >= d.places {
		to.places, to.stated = d.places, d.places
	}
	to.limit = lesser(to.limit, d.limitAt(to.scale))
	return to
}

func lesser(a, b *big.Int) *big.Int {
	if a.Cmp(b) < 0 {
		return a
	}
	return b
}

// whole is the number of digits before the point. It is negative for zeros after the point.
func (d Digits) whole() int { return len(d.limit.String()) - d.scale }

// Room is the greatest scale at which all values fit.
func (d Digits) Room() int { return max(catalog.MaxDecimalPrecision-max(d.whole(), 0), 0) }

// NeededPlaces returns the scale that the values must keep when they share a type with larger values. An exact value
// needs all its places, and a rounded one may lose its last places.
func (d Digits) NeededPlaces(rules catalog.NumericRules) int {
	switch {
	case !d.rounded:
		return d.places
	case rules == catalog.PostgreSQLNumerics || d.nominal > catalog.MaxDecimalPrecision:
		return min(d.places, d.stated)
	case d.places > roundedScale: // fit has found that the operands need them
		return d.places
	}
	// The error of a quotient shrinks with the other factor, whose least value is about
	// one digit below the last place of a column.
	return min(d.places, quotientScale+d.stated+1)
}

// limitAt returns the limit at another scale, rounded up.
func (d Digits) limitAt(scale int) *big.Int {
	return scaledQuotient(d.limit, scale-d.scale, big.NewInt(1))
}

// scaledQuotient returns a * 10^shift / b, rounded up.
func scaledQuotient(a *big.Int, shift int, b *big.Int) *big.Int {
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(shift, -shift))), nil)
	if shift < 0 {
		b = power.Mul(power, b)
	} else {
		a = power.Mul(power, a)
	}
	q, r := new(big.Int).QuoRem(a, b, new(big.Int))
	return q.Add(q, big.NewInt(int64(r.Sign())))
}

// combined has the properties that every operation takes from its operands.
func combined(a, b Digits) Digits {
	scale := max(a.scale, b.scale)
	return Digits{
		precision: max(a.precision-a.scale, b.precision-b.scale) + scale, scale: scale,
		places: max(a.places, b.places), stated: max(a.stated, b.stated), nominal: max(a.nominal, b.nominal),
		rounded: a.rounded || b.rounded,
	}
}

// ArithmeticDigits describes the result of + - * / or %.
func ArithmeticDigits(op string, a, b Digits, rules catalog.NumericRules) Digits {
	d := combined(a, b)
	most := catalog.MaxDecimalPrecision
	switch op {
	case "%":
		d.precision = min(d.precision, most)
		d.limit = lesser(a.limitAt(d.scale), b.limitAt(d.scale))
		return d
	case "*":
		d.precision, d.scale = a.precision+b.precision, a.scale+b.scale
		d.places, d.nominal = a.places+b.places, a.nominal+b.nominal
		d.limit = new(big.Int).Mul(a.limit, b.limit)
	case "/":
		return quotientDigits(a, b, rules)
	default:
		d.precision++
		d.limit = new(big.Int).Add(a.limitAt(d.scale), b.limitAt(d.scale))
		most = roomForConstants(a, b)
	}
	if a.constant && b.constant {
		most = d.Room()
	}
	return d.fit(rules, most)
}

func roomForConstants(all ...Digits) int {
	scale := catalog.MaxDecimalPrecision
	for _, d := range all {
		if d.constant {
			scale = min(scale, d.Room())
		}
	}
	return scale
}

// fit reduces the scale if the type has more than 38 digits. The scale becomes at most most.
func (d Digits) fit(rules catalog.NumericRules, most int) Digits {
	if d.precision <= catalog.MaxDecimalPrecision {
		return d
	}
	room, stated, least := d.Room(), d.stated, keptScale
	// A result that never had more than 38 places always keeps the places of its operands.
	if rules == catalog.PostgreSQLNumerics || d.nominal > catalog.MaxDecimalPrecision {
		stated = min(stated, room)
	}
	if rules == catalog.PostgreSQLNumerics {
		least = UnboundedScale
	}
	var places int
	switch {
	case d.places <= exactScale && (!d.rounded || d.places <= room):
		places = d.places
	case !d.rounded && d.nominal <= catalog.MaxDecimalPrecision:
		places = max(roundedScale, room)
	default: // Further operations and sums need integer digits more than places.
		places = max(roundedScale, min(room, roundedScale-d.whole()))
	}
	return d.at(min(max(min(max(places, stated), d.places), least), d.scale, most))
}

// at rounds the values to a scale, with 38 digits.
func (d Digits) at(scale int) Digits {
	d.limit = lesser(d.limitAt(scale), greatest(catalog.MaxDecimalPrecision))
	d.precision, d.scale = catalog.MaxDecimalPrecision, scale
	d.places, d.rounded = min(d.places, scale), d.rounded || d.places > scale
	return d
}

func quotientDigits(a, b Digits, rules catalog.NumericRules) Digits {
	d, divisor := combined(a, b), big.NewInt(1) // the least that is not zero
	d.scale, d.places = catalog.MaxDecimalPrecision, catalog.MaxDecimalPrecision+1
	if b.constant && b.limit.Sign() != 0 {
		divisor = b.limit
		if more, ok := reciprocalPlaces(divisor); ok {
			d.places = a.places + more - b.scale
		}
	}
	d.limit = scaledQuotient(a.limit, d.scale+b.scale-a.scale, divisor)
	d.nominal = max(d.nominal, quotientScale)
	if !a.rounded && a.places <= exactScale {
		d.stated = max(d.stated, a.places)
	}
	room, constant := d.Room(), a.constant && b.constant
	switch {
	case rules != catalog.PostgreSQLNumerics:
		most := catalog.MaxDecimalPrecision
		if constant {
			most = room
		}
		d = d.at(min(d.nominal, most))
		d.precision++ // a quotient has no bound on its digits
		return d.fit(rules, most)
	case constant:
		whole := max(d.whole(), 0) + 1
		d = d.at(min(max(postgresQuotientScale(a, b), a.scale, b.scale), room))
		d.precision = min(whole+d.scale, d.precision)
		return d
	}
	wanted := roundedScale
	if b.constant { // the quotient is smaller by the divisor's digits
		wanted = max(wanted, UnboundedScale+b.whole())
	}
	scale := max(min(max(wanted, d.stated), room), min(a.places, roundedScale))
	return d.at(max(min(scale, d.places), UnboundedScale))
}

// reciprocalPlaces returns the places of 1/n. It reports false if they do not end.
func reciprocalPlaces(n *big.Int) (int, bool) {
	twos, fives := int(n.TrailingZeroBits()), 0
	rest, five := new(big.Int).Rsh(n, uint(twos)), big.NewInt(5)
	for ; new(big.Int).Rem(rest, five).Sign() == 0; fives++ {
		rest.Quo(rest, five)
	}
	return max(twos, fives), rest.BitLen() == 1
}

// postgresQuotientScale gives a quotient of constants at least 16 significant digits. Like
// PostgreSQL, it estimates the size from the leading groups of four digits.
func postgresQuotientScale(a, b Digits) int {
	leading := func(d Digits) (position int, group *big.Int) {
		if d.limit.Sign() == 0 {
			return 0, d.limit
		}
		position = (d.whole() - 1) >> 2
		text := d.limit.String() + "000"
		group, _ = new(big.Int).SetString(text[:d.whole()-4*position], 10)
		return position, group
	}
	p1, g1 := leading(a)
	p2, g2 := leading(b)
	if g1.Cmp(g2) <= 0 {
		p1--
	}
	return quotientScale - 4*(p1-p2)
}
