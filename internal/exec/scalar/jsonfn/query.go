package jsonfn

import (
	"bytes"
	"unicode/utf8"

	"skein/internal/base/jsondoc"
	"skein/internal/exec/jsonpath"
	"skein/internal/exec/kernel"
	"skein/sqlstate"
)

// QueryFunc names the function that computes the text of JSON_VALUE and JSON_QUERY. It takes the
// arguments of jsonb_path_query_tz, the QueryOptions, and the most characters of a result or 0.
const QueryFunc = "json_query_text"

// QueryOptions are the clauses of JSON_VALUE and JSON_QUERY. Their values are part of plans.
type QueryOptions int32

const (
	ScalarOnly   QueryOptions = 1 << iota // JSON_VALUE
	Wrap                                  // WITH WRAPPER
	WrapSeveral                           // WITH CONDITIONAL WRAPPER
	Unquote                               // a string gives its content
	NullAsNull                            // JSON's null gives NULL
	ErrorOnEmpty                          // no item is an error
	Tagged                                // the result starts with a tag; otherwise only a value is not NULL
	ArrayOnly                             // the result becomes a SQL array
)

// The tags of a result.
const (
	ValueTag = "v"
	EmptyTag = "0"
	ErrorTag = "e"
)

const (
	severalItems   sqlstate.Code = "22034"
	noItem         sqlstate.Code = "22035"
	scalarRequired sqlstate.Code = "2203F"
)

func init() {
	lowered(QueryFunc, "Implements JSON_VALUE and JSON_QUERY.", form(text, writes(queryText), jsonb, text, jsonb, boolean, text, integer, integer)).MayBeNull = true
}

func queryText(c *call, dst []byte, i int) ([]byte, error) {
	items, failed, err := c.pathItems(i)
	if err != nil {
		return dst, err
	}
	return c.appendResult(dst, i, items, failed)
}

func (c *call) queryOptions(i int) (options QueryOptions, length int) {
	return kernel.At[QueryOptions](c.Args[zoneArg+1], i), int(kernel.At[int32](c.Args[zoneArg+2], i))
}

// appendResult appends the result of row i for what pathItems has returned.
func (c *call) appendResult(dst []byte, i int, items []jsonpath.Item, failed bool) (_ []byte, err error) {
	options, length := c.queryOptions(i)
	without := func(tag string) ([]byte, error) {
		if options&Tagged == 0 {
			return c.null(dst, i)
		}
		return append(dst, tag...), nil
	}
	fail := func(code sqlstate.Code, message string) ([]byte, error) {
		if c.paths.Silent {
			return without(ErrorTag)
		}
		return dst, sqlstate.New(code, "the jsonpath %.100q %s", c.paths.source, message)
	}
	out := dst
	if options&Tagged != 0 {
		out = append(out, ValueTag...)
	}
	start := len(out)
	switch {
	case failed:
		return without(ErrorTag)
	case len(items) == 0 && options&ErrorOnEmpty != 0:
		err = sqlstate.New(noItem, "the jsonpath %.100q yields no item", c.paths.source)
	case len(items) == 0:
		return without(EmptyTag)
	case options&Wrap != 0, options&WrapSeveral != 0 && len(items) > 1:
		out, err = c.appendItems(out, items)
	case len(items) > 1:
		return fail(severalItems, "yields several items, which needs JSON_QUERY and WITH WRAPPER")
	case options&ScalarOnly != 0 && !jsondoc.KindOf(items[0].JSON).Scalar():
		return fail(scalarRequired, "yields an array or an object, which needs JSON_QUERY")
	case options&NullAsNull != 0 && jsondoc.KindOf(items[0].JSON) == jsondoc.Null:
		return c.null(dst, i)
	case options&ArrayOnly != 0 && jsondoc.KindOf(items[0].JSON) != jsondoc.Array:
		return fail(sqlstate.InvalidText, "yields no array")
	default:
		out = c.appendItem(out, items[0], options)
	}
	if err != nil || length == 0 {
		return out, err
	}
	excess := max(utf8.RuneCount(out[start:])-length, 0)
	if len(bytes.TrimLeft(out[len(out)-excess:], " ")) > 0 {
		return fail(sqlstate.StringTooLong, "yields a value that is too long for the type of RETURNING")
	}
	return out[:len(out)-excess], nil
}

func (c *call) appendItem(dst []byte, it jsonpath.Item, options QueryOptions) []byte {
	switch {
	case options&Unquote == 0:
		return append(dst, it.JSON...)
	case options&ScalarOnly == 0: // A date or time keeps the form that it has in JSON.
		it = jsonpath.Item{JSON: it.JSON}
	case jsondoc.KindOf(it.JSON) == jsondoc.Boolean:
		return append(dst, it.JSON[0])
	}
	return it.AppendText(dst, c.paths.Zone)
}
