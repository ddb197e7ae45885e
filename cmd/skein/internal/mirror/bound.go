package mirror

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// bound is a partition bound: the keys of its parent that a partition holds.
type bound struct {
	isDefault          bool
	list               []datum
	from, to           []datum
	modulus, remainder int // modulus is 0 unless the parent is partitioned by hash
}

// datum is a value in a bound, or else one of the words NULL, MINVALUE and MAXVALUE.
type datum struct{ text, word string }

const datumPattern = `(?:'(?:[^']|'')*'|[^', ()]+)`

var (
	oneDatum   = regexp.MustCompile(datumPattern)
	datumList  = `\((` + datumPattern + `(?:, ` + datumPattern + `)*)\)`
	listBound  = regexp.MustCompile(`^FOR VALUES IN ` + datumList + `$`)
	rangeBound = regexp.MustCompile(`^FOR VALUES FROM ` + datumList + ` TO ` + datumList + `$`)
	hashBound  = regexp.MustCompile(`^FOR VALUES WITH \(modulus ([1-9]\d{0,8}), remainder (\d{1,9})\)$`)
)

// parseBound reads a bound as pg_get_expr prints it.
func parseBound(text string) (b bound, ok bool) {
	if m := listBound.FindStringSubmatch(text); m != nil {
		return bound{list: parseDatums(m[1])}, true
	}
	if m := rangeBound.FindStringSubmatch(text); m != nil {
		b = bound{from: parseDatums(m[1]), to: parseDatums(m[2])}
		return b, len(b.from) == len(b.to)
	}
	if m := hashBound.FindStringSubmatch(text); m != nil {
		b.modulus, _ = strconv.Atoi(m[1]) // both are short numbers
		b.remainder, _ = strconv.Atoi(m[2])
		return b, true
	}
	return bound{isDefault: true}, text == "DEFAULT"
}

func parseDatums(list string) (datums []datum) {
	for _, item := range oneDatum.FindAllString(list, -1) {
		switch {
		case item[0] == '\'':
			datums = append(datums, datum{text: strings.ReplaceAll(item[1:len(item)-1], "''", "'")})
		case item == "NULL" || item == "MINVALUE" || item == "MAXVALUE":
			datums = append(datums, datum{word: item})
		default:
			datums = append(datums, datum{text: item})
		}
	}
	return datums
}

// comparer returns the SQL that compares the key's column at an index with a value. The operator is <, =, >= or >.
type comparer func(index int, operator, value string) string

// condition returns the SQL for a list or a range. The key is part of the primary key, so it is never NULL.
func (b bound) condition(compare comparer) string {
	if b.list == nil {
		return fmt.Sprintf("(%s AND %s)", beyond(b.from, 0, ">", compare), beyond(b.to, 0, "<", compare))
	}
	return anyOf(b.list, func(d datum) string {
		if d.word != "" {
			return "false"
		}
		return compare(0, "=", d.text)
	})
}

// beyond compares the key from an index on with a limit. A range includes its lower limit, and not its upper one.
func beyond(limit []datum, index int, operator string, compare comparer) string {
	switch d := limit[index]; {
	case d.word != "":
		return strconv.FormatBool((d.word == "MINVALUE") == (operator == ">"))
	case index+1 < len(limit):
		return fmt.Sprintf("(%s OR %s AND %s)", compare(index, operator, d.text), compare(index, "=", d.text), beyond(limit, index+1, operator, compare))
	case operator == ">":
		return compare(index, ">=", d.text)
	default:
		return compare(index, operator, d.text)
	}
}

// anyOf joins conditions with OR. It nests them as a balanced tree, because a table can have thousands of partitions.
func anyOf[T any](items []T, condition func(T) string) string {
	switch len(items) {
	case 0:
		return "false"
	case 1:
		return condition(items[0])
	}
	return "(" + anyOf(items[:len(items)/2], condition) + " OR " + anyOf(items[len(items)/2:], condition) + ")"
}
