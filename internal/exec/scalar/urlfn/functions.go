// Package urlfn has the functions that extract the parts of a URL, under Trino's names, and DuckDB's url_encode and url_decode.
package urlfn

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	portForm := scalar.Overload{Params: []scalar.Kind{scalar.Text}, Result: scalar.Returns(catalog.BigInt), Make: scalar.Plain(extractPort)}
	parameterForm := scalar.Overload{
		Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Text), Make: scalar.Plain(extractParameter),
	}
	for _, f := range []*scalar.Function{
		{Name: "url_extract_protocol", Total: true, Properties: scalar.NeverFails,
			Doc: "The scheme of a URL, such as https.", Overloads: writtenPart(scheme)},
		{Name: "url_extract_host", Total: true, Properties: scalar.NeverFails, Doc: "The host of a URL.", Overloads: writtenPart(host)},
		{Name: "url_extract_path", Total: true, Properties: scalar.NeverFails, Doc: "The decoded path of a URL.", Overloads: decodedPart(path)},
		{Name: "url_extract_query", Total: true, Properties: scalar.NeverFails, Doc: "The decoded query of a URL.", Overloads: decodedPart(query)},
		{Name: "url_extract_fragment", Total: true, Properties: scalar.NeverFails, Doc: "The decoded fragment of a URL.", Overloads: decodedPart(fragment)},
		{Name: "url_extract_port", MayBeNull: true, Properties: scalar.NeverFails,
			Doc: "The port that a URL names, or NULL.", Overloads: []scalar.Overload{portForm}},
		{Name: "url_extract_parameter", MayBeNull: true, Properties: scalar.NeverFails,
			Doc:       "The decoded value of a URL's first query parameter with a name, or NULL.",
			Overloads: []scalar.Overload{parameterForm}},
		{Name: "url_encode", Doc: "Escapes all characters that RFC 3986 does not list as unreserved.",
			Overloads: []scalar.Overload{scalar.GrowingForm(encode, scalar.Text)}},
		{Name: "url_decode", Doc: "Replaces the escapes of a URL. A plus sign stays.",
			Overloads: []scalar.Overload{scalar.TextForm(decode, scalar.Text)}},
	} {
		f.Gate = compat.NewerFunctions
		scalar.Register(f)
	}
}

func writtenPart(part func(url []byte) []byte) []scalar.Overload {
	return []scalar.Overload{scalar.TextForm(func(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
		return append(dst, part(args[0].BytesAt(i))...), nil
	}, scalar.Text)}
}

func decodedPart(part func(url []byte) []byte) []scalar.Overload {
	return []scalar.Overload{scalar.TextForm(func(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
		dst, _ = appendDecoded(dst, part(args[0].BytesAt(i)), '+')
		return dst, nil
	}, scalar.Text)}
}

func extractPort(f *kernel.Frame) error {
	out, valid := kernel.FixedOut[int64](f), f.WritableValid()
	return f.Each(func(i int) error {
		var ok bool
		out[i], ok = port(f.Args[0].BytesAt(i))
		if !ok {
			columnar.ClearBit(valid, i)
		}
		return nil
	})
}

func extractParameter(f *kernel.Frame) error {
	valid := f.WritableValid()
	return f.Text(func(dst []byte, i int) ([]byte, error) {
		value, ok := parameter(f.Args[0].BytesAt(i), f.Args[1].BytesAt(i))
		if !ok {
			columnar.ClearBit(valid, i)
		}
		dst, _ = appendDecoded(dst, value, ' ')
		return dst, nil
	})
}

func encode(f *kernel.Frame, dst []byte, i int) ([]byte, error) {
	text := f.Args[0].BytesAt(i)
	dst, err := f.Grow(dst, encodedLength(text))
	if err != nil {
		return dst, err
	}
	return appendEncoded(dst, text), nil
}

func decode(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	dst, valid := appendDecoded(dst, args[0].BytesAt(i), '+')
	if !valid {
		return dst, sqlstate.New(sqlstate.InvalidByteSequence, "url_decode: %.100q encodes a NUL or invalid UTF-8", args[0].BytesAt(i)).
			WithHint("The url_extract functions replace such bytes.")
	}
	return dst, nil
}
