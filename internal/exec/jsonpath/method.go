package jsonpath

import (
	"bytes"
	"math"
	"regexp"
	"strconv"

	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

// method is an item method, such as .size().
type method struct {
	// apply returns the result, or the zero Item for none. It is nil for keyvalue, which has several.
	apply      func(e *Evaluator, n *node, it Item) (Item, error)
	args       int  // at most
	takesArray bool // lax mode does not unwrap its input
	temporal   bool // it yields a date or a time
}

var methods = map[string]*method{
	"type":         {apply: (*Evaluator).typeName, takesArray: true},
	"size":         {apply: (*Evaluator).size, takesArray: true},
	"keyvalue":     {},
	"abs":          {apply: (*Evaluator).ofNumber},
	"floor":        {apply: (*Evaluator).ofNumber},
	"ceiling":      {apply: (*Evaluator).ofNumber},
	"double":       {apply: (*Evaluator).toDouble},
	"number":       {apply: (*Evaluator).toDecimal},
	"decimal":      {apply: (*Evaluator).toDecimal, args: 2},
	"integer":      {apply: (*Evaluator).toInteger},
	"bigint":       {apply: (*Evaluator).toInteger},
	"boolean":      {apply: (*Evaluator).toBoolean},
	"string":       {apply: (*Evaluator).toString},
	"datetime":     datetimeMethod(0, 1),
	"date":         datetimeMethod(hasDate, 0),
	"time":         datetimeMethod(hasTime, 1),
	"time_tz":      datetimeMethod(hasTime|hasZone, 1),
	"timestamp":    datetimeMethod(hasDate|hasTime, 1),
	"timestamp_tz": datetimeMethod(instant, 1),
}

func (e *Evaluator) typeName(_ *node, it Item) (Item, error) {
	name := it.kind().String()
	if it.kind() == datetime {
		name = it.moment.parts.String()
	}
	return e.keep(append(append(append(e.computed, '"'), name...), '"')), nil
}

func (e *Evaluator) size(n *node, it Item) (Item, error) {
	switch {
	case it.kind() == jsondoc.Array:
		return e.integer(int64(it.value.Len())), nil
	case e.lax:
		return e.integer(1), nil
	}
	return Item{}, e.mismatch(arrayNotFound, n, "an array", it)
}

// keyValue yields an object for each member. Its id is the offset of the input in its document.
func (e *Evaluator) keyValue(n *node, it Item, out *[]Item) error {
	if it.kind() != jsondoc.Object {
		return e.refuse(objectNotFound, n, "an object", it)
	}
	before, _ := it.value.Around()
	text := append(e.computed, '[')
	for key := it.value.First(); key.Exists(); key = key.NextKey() {
		text = strconv.AppendInt(append(jsondoc.Separate(text, ", "), `{"id": `...), int64(len(before)), 10)
		text = append(append(text, `, "key": `...), key.Raw()...)
		text = append(append(append(text, `, "value": `...), key.Next().Raw()...), '}')
	}
	e.paired++
	if e.paired > len(e.pairs) {
		e.pairs = append(e.pairs, new(jsondoc.Parser))
	}
	pairs, err := e.pairs[e.paired-1].Parse(e.keep(append(text, ']')).JSON)
	if err != nil {
		return err
	}
	return e.wildcard(n, itemOf(pairs), out)
}

func (e *Evaluator) ofNumber(n *node, it Item) (Item, error) {
	switch {
	case it.kind() != jsondoc.Number:
		return it, e.refuse(nonNumericItem, n, "a number", it)
	case n.name == "abs":
		return Item{JSON: bytes.TrimPrefix(it.JSON, minus)}, nil
	case n.name == "floor":
		return e.rounded(it.JSON, 0, numeric.Floor)
	}
	return e.rounded(it.JSON, 0, numeric.Ceiling)
}

func (e *Evaluator) toDouble(n *node, it Item) (Item, error) {
	f, err := casts.ParseDouble(e.content(it, 0))
	if err != nil || math.IsInf(f, 0) || math.IsNaN(f) {
		return it, e.refuse(nonNumericItem, n, "a finite value of type double precision", it)
	}
	if it.kind() == jsondoc.Number {
		return it, nil
	}
	e.texts[0] = strconv.AppendFloat(e.texts[0][:0], f, 'g', 15, 64)
	number, err := e.numbers.Normalize(e.computed, e.texts[0])
	return e.keep(number), err
}

var numericText = regexp.MustCompile(`^[-+]?(?:` + digits + `(?:\.(?:` + digits + `)?)?|\.` + digits + `)(?:[eE][-+]?` + digits + `)?$`)

func (e *Evaluator) toDecimal(n *node, it Item) (Item, error) {
	if it.kind() != jsondoc.Number {
		text := bytes.Trim(e.content(it, 0), blanks)
		if numericText.Match(text) {
			if number, err := normalNumber(&e.numbers, e.computed, text); err == nil {
				return e.toDecimal(n, e.keep(number))
			}
		} else if radix, err := casts.ParseInteger[int64](text); err == nil {
			return e.toDecimal(n, e.integer(radix))
		}
		return it, e.refuse(nonNumericItem, n, "a finite value of type numeric", it)
	}
	if n.args == nil {
		return it, nil
	}
	const maxPrecision = numeric.MaxPrecision
	precision, scale := n.intArg(0), n.intArg(1)
	if precision < 1 || precision > maxPrecision || scale < -maxPrecision || scale > maxPrecision {
		return it, sqlstate.New(sqlstate.InvalidParameter, "the jsonpath method .decimal() needs a precision from 1 to %d and a scale from -%[1]d to %[1]d", maxPrecision)
	}
	rounded, err := valueOf(it.JSON).Fit(precision, scale)
	if err != nil {
		return it, e.refuse(nonNumericItem, n, "a number that fits", it)
	}
	return e.number(rounded, nil)
}

// intArg returns an argument of a method, or 0 if it is absent.
func (n *node) intArg(i int) (value int) {
	if i < len(n.args) {
		value, _ = strconv.Atoi(string(n.args[i].text)) // an overflow saturates
	}
	return value
}

func (e *Evaluator) toInteger(n *node, it Item) (Item, error) {
	text := e.content(it, 0)
	if it.kind() == jsondoc.Number {
		text = e.keep(valueOf(text).Round(0, numeric.HalfAway).AppendText(e.computed)).JSON
	}
	value, err := casts.ParseInteger[int64](text)
	if err != nil || n.name == "integer" && value != int64(int32(value)) {
		return it, e.refuse(nonNumericItem, n, "a value of that type", it)
	}
	return e.integer(value), nil
}

func (e *Evaluator) toBoolean(n *node, it Item) (Item, error) {
	if text := e.content(it, 0); it.kind() == jsondoc.Number {
		if value, err := casts.ParseInteger[int32](text); err == nil {
			return truthItems[truthOf(value != 0)], nil
		}
	} else if value, err := casts.ParseBool(text); err == nil && !bytes.ContainsAny(text, blanks) {
		return truthItems[truthOf(value != 0)], nil
	}
	return it, e.refuse(nonNumericItem, n, "a boolean, its text or an integer", it)
}

func (e *Evaluator) toString(n *node, it Item) (Item, error) {
	switch it.kind() {
	case jsondoc.String, datetime:
		return Item{JSON: it.JSON}, nil
	case jsondoc.Number, jsondoc.Boolean:
		return e.keep(jsondoc.AppendString(e.computed, it.JSON)), nil
	}
	return it, e.refuse(nonNumericItem, n, "a scalar other than null", it)
}
