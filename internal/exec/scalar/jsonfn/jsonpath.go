package jsonfn

import (
	"bytes"
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/jsonpath"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
)

// The arguments of all functions that run a jsonpath. Those after the path may be absent.
const (
	pathArg = iota + 1
	varsArg
	silentArg
	zoneArg
)

func init() {
	exists, match := pathTest(pathExists), pathTest(pathMatches)
	for _, f := range []struct {
		name, doc string
		result    arrow.DataType
		run       func(*call) error
	}{
		{"jsonb_path_exists", "Whether a jsonpath yields an item.", boolean, exists},
		{"jsonb_path_match", "The result of a jsonpath predicate.", boolean, match},
		{"jsonb_path_query", "One row for each item of a jsonpath.", arrow.ListOf(jsonb), pathRows},
		{"jsonb_path_query_array", "The items of a jsonpath as an array.", jsonb, writes(pathArray)},
		{"jsonb_path_query_first", "The first item of a jsonpath, or NULL.", jsonb, writes(pathFirst)},
	} {
		for _, declared := range []*scalar.Function{
			declare(f.name, f.doc, named(form(f.result, f.run, jsonb, text, jsonb, boolean), "target path vars silent", "{}", "false")),
			declare(f.name+"_tz", f.doc+" Dates and times convert in a time zone, by default the session's.",
				named(form(f.result, f.run, jsonb, text, jsonb, boolean, text), "target path vars silent zone", "{}", "false", "")),
		} {
			declared.SetReturning = f.result.ID() == arrow.LIST
			declared.MayBeNull = !declared.SetReturning
		}
	}
	scalar.Register(
		&scalar.Function{Name: "@?", Doc: "Whether a jsonpath yields an item. NULL if it fails.", Infix: true, MayBeNull: true,
			Overloads: []scalar.Overload{form(boolean, exists, jsonb, text)}})
	operator("@@", "The result of a jsonpath predicate. NULL if it fails.", form(boolean, match, jsonb, text)).MayBeNull = true
	lowered("jsonpath", "Implements the cast to jsonpath: the canonical text of a path.", form(text, writes(func(c *call, dst []byte, i int) ([]byte, error) {
		if err := c.ReserveUpTo(parsedPathBytes * len(c.bytes(0, i))); err != nil {
			return dst, err
		}
		path, err := jsonpath.Parse(string(c.bytes(0, i)))
		if err != nil {
			return dst, err
		}
		return path.Append(dst), nil
	}), text))
}

// parsedPathBytes is about the memory that a parsed path takes for each byte of its text.
const parsedPathBytes = 32

// pathState holds the last path, variables and time zone of a call site.
type pathState struct {
	jsonpath.Evaluator
	path         *jsonpath.Path
	chain        *chain           // of path, or nil
	item         [1]jsonpath.Item // of chain
	source, zone string
	vars         []byte
}

// loadArguments prepares c.paths for row i.
func (c *call) loadArguments(i int) (err error) {
	if c.paths == nil {
		c.paths = new(pathState)
		c.paths.Reserve = c.doc.Reserve
	}
	s := c.paths
	s.Interrupter, s.Silent = c.Frame, len(c.Args) <= silentArg || c.flag(silentArg, i)
	if source := c.bytes(pathArg, i); s.path == nil || s.source != string(source) {
		if err := c.ReserveUpTo(parsedPathBytes * len(source)); err != nil {
			return err
		}
		s.source = string(source)
		s.path, err = jsonpath.Parse(s.source)
		if err != nil {
			return err
		}
		s.chain = newChain(s.path)
	}
	if len(c.Args) > varsArg && !bytes.Equal(s.vars, c.bytes(varsArg, i)) {
		if jsondoc.KindOf(c.bytes(varsArg, i)) != jsondoc.Object {
			return invalidArgument("the argument vars of %s must be an object, not %.40s", c.name, c.bytes(varsArg, i))
		}
		s.vars = append(s.vars[:0], c.bytes(varsArg, i)...)
		s.Variables, err = c.other.Parse(s.vars)
		if err != nil {
			return err
		}
	}
	if len(c.Args) > zoneArg && (s.Zone == nil || s.zone != string(c.bytes(zoneArg, i))) {
		s.zone = string(c.bytes(zoneArg, i))
		s.Zone, err = casts.NewZone(s.zone)
		if err != nil {
			return err
		}
	}
	return nil
}

// pathItems returns the items of row i. failed says that a suppressed error has ended them.
func (c *call) pathItems(i int) (items []jsonpath.Item, failed bool, err error) {
	if err := c.loadArguments(i); err != nil {
		return nil, false, err
	}
	if item, ok := c.paths.chain.only(c.bytes(0, i)); ok {
		c.paths.item[0].JSON, _ = item.Cut()
		return c.paths.item[:kernel.BoolToInt(item != nil)], false, nil
	}
	document, err := c.doc.Parse(c.bytes(0, i))
	if err == nil {
		items, err = c.paths.Query(c.paths.path, document)
	}
	if err == jsonpath.ErrSuppressed {
		return items, true, nil
	}
	return items, false, err
}

func pathExists(c *call, document []byte) (bool, error) {
	if item, ok := c.paths.chain.only(document); ok {
		return item != nil, nil
	}
	root, err := c.doc.Parse(document)
	if err != nil {
		return false, err
	}
	return c.paths.Exists(c.paths.path, root)
}

func pathMatches(c *call, document []byte) (bool, error) {
	root, err := c.doc.Parse(document)
	if err != nil {
		return false, err
	}
	return c.paths.Match(c.paths.path, root)
}

func pathTest(test func(c *call, document []byte) (bool, error)) func(*call) error {
	return computes(func(c *call, i int) (byte, error) {
		if err := c.loadArguments(i); err != nil {
			return 0, err
		}
		result, err := test(c, c.bytes(0, i))
		if err == jsonpath.ErrSuppressed {
			_, err = c.null(nil, i)
			return 0, err
		}
		return kernel.BoolToByte(result), err
	})
}

func pathRows(c *call) error {
	return c.List(func(rows *columnar.Builder, i int) error {
		items, _, err := c.pathItems(i)
		for k := 0; k < len(items) && err == nil; k++ {
			err = cmp.Or(c.Fits(len(items[k].JSON)), rows.AppendBytes(items[k].JSON))
		}
		return err
	})
}

func pathArray(c *call, dst []byte, i int) ([]byte, error) {
	items, _, err := c.pathItems(i)
	if err != nil {
		return dst, err
	}
	return c.appendItems(dst, items)
}

func (c *call) appendItems(dst []byte, items []jsonpath.Item) (_ []byte, err error) {
	dst = append(dst, '[')
	for _, it := range items {
		if dst, err = c.Grow(dst, len(it.JSON)+len(", ]")); err != nil {
			return dst, err
		}
		dst = append(jsondoc.Separate(dst, ", "), it.JSON...)
	}
	return append(dst, ']'), nil
}

func pathFirst(c *call, dst []byte, i int) ([]byte, error) {
	switch items, _, err := c.pathItems(i); {
	case err != nil:
		return dst, err
	case len(items) > 0:
		return append(dst, items[0].JSON...), nil
	}
	return c.null(dst, i)
}
