package jsonfn

import "skein/internal/base/jsondoc"

func init() {
	for _, dt := range bothTypes {
		declare(dt.String()+"_strip_nulls", "The document without the object members whose value is null.", form(dt, builds(stripNulls), dt))
	}
	declare("jsonb_pretty", "The document as indented text.", form(text, writes(pretty), jsonb))
}

func stripNulls(c *call, dst []byte, i int) ([]byte, error) {
	v, err := c.doc.Parse(c.bytes(0, i))
	if err != nil {
		return dst, err
	}
	return compact(dst, v, true)
}

// compact appends v without white space. With strip, it omits null members.
func compact(dst []byte, v jsondoc.Value, strip bool) (_ []byte, err error) {
	switch v.Kind() {
	case jsondoc.String:
		s, err := v.Text()
		return jsondoc.AppendString(dst, s), err
	case jsondoc.Array:
		dst = append(dst, '[')
		for e := v.First(); e.Exists() && err == nil; e = e.Next() {
			dst, err = compact(jsondoc.Separate(dst, ","), e, strip)
		}
		return append(dst, ']'), err
	case jsondoc.Object:
		dst = append(dst, '{')
		for k := v.First(); k.Exists() && err == nil; k = k.NextKey() {
			if strip && k.Next().Kind() == jsondoc.Null {
				continue
			}
			if dst, err = compact(jsondoc.Separate(dst, ","), k, strip); err == nil {
				dst, err = compact(append(dst, ':'), k.Next(), strip)
			}
		}
		return append(dst, '}'), err
	}
	return append(dst, v.Raw()...), nil
}

func pretty(c *call, dst []byte, i int) ([]byte, error) {
	v, err := c.doc.Parse(c.bytes(0, i))
	if err != nil {
		return dst, err
	}
	return c.indent(dst, v, 0)
}

func (c *call) indent(dst []byte, v jsondoc.Value, level int) (_ []byte, err error) {
	raw := v.Raw()
	if v.Kind().Scalar() {
		return append(dst, raw...), nil
	}
	dst = append(dst, raw[0])
	for e := v.First(); e.Exists(); e = e.Next() {
		if dst, err = c.repeat(append(jsondoc.Separate(dst, ","), '\n'), "    ", level+1); err != nil {
			return dst, err
		}
		if v.Kind() == jsondoc.Object {
			dst, e = append(append(dst, e.Raw()...), ": "...), e.Next()
		}
		if dst, err = c.indent(dst, e, level+1); err != nil {
			return dst, err
		}
	}
	dst, err = c.repeat(append(dst, '\n'), "    ", level)
	return append(dst, raw[len(raw)-1]), err
}

// repeat appends s n times, within the size limit of the result.
func (c *call) repeat(dst []byte, s string, n int) ([]byte, error) {
	dst, err := c.Grow(dst, max(n, 0)*len(s))
	for ; n > 0 && err == nil; n-- {
		dst = append(dst, s...)
	}
	return dst, err
}
