package connect

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"math"
	"strconv"

	"skein/internal/base/jsondoc"
	"skein/internal/files/avroread"
	"skein/internal/types/numeric"
	"skein/internal/types/numericconv"
	"skein/sqlstate"
)

const unknownScale = math.MinInt

// Rewriter replaces encoded values. The zero value is ready. It is not safe for concurrent use.
type Rewriter struct {
	input, output jsondoc.Parser
	out, bytes    []byte
}

// Rewrite returns a value in which numbers and SQL text replace all that is encoded. It is valid until the next call.
func (r *Rewriter) Rewrite(v jsondoc.Value, t *Type) (_ jsondoc.Value, err error) {
	if !t.encodes(v.Kind()) || t.isISO(v.Kind()) && !hasSignedYear(v.Raw()) {
		return v, nil
	}
	if !v.Kind().Scalar() { // The caller may not have indexed its members.
		if v, err = r.input.Parse(v.Raw()); err != nil {
			return v, err
		}
	}
	r.out = r.out[:0]
	if err := r.value(v, t); err != nil {
		return v, err
	}
	return r.output.ParseTop(r.out)
}

// encodes reports whether a value of a kind is in the type's encoding. Others, such as a date in a string, stay as they are.
func (t *Type) encodes(kind jsondoc.Kind) bool {
	if !t.Encoded() {
		return false
	}
	switch t.encoding {
	case nested:
		return !kind.Scalar()
	case binary, document, iso:
		return kind == jsondoc.String
	case variableDecimal, branch:
		return kind == jsondoc.Object
	case decimal, unsureDecimal:
		return kind == jsondoc.String || kind == jsondoc.Object
	}
	return kind == jsondoc.Number || t.isISO(kind)
}

// isISO reports whether a value of a kind is a time whose year may have a sign.
func (t *Type) isISO(kind jsondoc.Kind) bool {
	return kind == jsondoc.String && (t.encoding == iso || t.encoding == timestamp)
}

func (r *Rewriter) value(v jsondoc.Value, t *Type) (err error) {
	switch kind := v.Kind(); {
	case !t.encodes(kind):
		r.out = append(r.out, v.Raw()...)
	case kind == jsondoc.Number:
		r.out, err = t.appendTime(append(r.out, '"'), v.Raw())
		r.out = append(r.out, '"')
	case t.isISO(kind):
		r.out = appendISO(r.out, v.Raw())
	case kind == jsondoc.String:
		err = r.text(v, t)
	case kind == jsondoc.Array:
		err = r.array(v, t)
	case t.encoding == nested:
		err = r.object(v, t)
	case t.encoding == branch:
		r.unwrap(v)
	default:
		err = r.variableDecimal(v)
	}
	return err
}

func (r *Rewriter) array(v jsondoc.Value, t *Type) error {
	r.out = append(r.out, '[')
	for e := v.First(); e.Exists(); e = e.Next() {
		if err := r.value(e, t.element); err != nil {
			return err
		}
		if e.Next().Exists() {
			r.out = append(r.out, ',')
		}
	}
	r.out = append(r.out, ']')
	return nil
}

func (r *Rewriter) object(v jsondoc.Value, t *Type) error {
	r.out = append(r.out, '{')
	for key := v.First(); key.Exists(); key = key.NextKey() {
		name, err := key.Text()
		if err != nil {
			return err
		}
		if member, ok := t.renamed[string(name)]; ok {
			r.out = append(jsondoc.AppendString(r.out, []byte(member)), ':')
		} else {
			r.out = append(append(r.out, key.Raw()...), ':')
		}
		if err := r.value(key.Next(), t.Field(name)); err != nil {
			return err
		}
		if key.NextKey().Exists() {
			r.out = append(r.out, ',')
		}
	}
	r.out = append(r.out, '}')
	return nil
}

func (r *Rewriter) unwrap(v jsondoc.Value) {
	if value := v.Field([]byte(avroread.ValueMember)); value.Exists() {
		v = value
	}
	r.out = append(r.out, v.Raw()...)
}

func (r *Rewriter) text(v jsondoc.Value, t *Type) error {
	text, err := v.Text()
	if err != nil {
		return err
	}
	if t.encoding == document {
		r.out = append(r.out, text...)
		_, err := r.output.ParseTop(text)
		return err
	}
	switch err := r.decodeBytes(text); {
	case t.encoding == unsureDecimal && err == nil:
		return sqlstate.New(sqlstate.InvalidText, "%.80q may be a decimal in base64, and the record has no schema", text).
			WithHint("Give --debezium-decimals base64, or --debezium-decimals text if decimal.handling.mode is string.")
	case t.encoding == unsureDecimal:
		r.out = append(r.out, v.Raw()...)
	case err != nil:
		return err
	case t.encoding == decimal:
		return r.appendDecimal(t.scale)
	default:
		r.out = append(hex.AppendEncode(append(r.out, `"\\x`...), r.bytes), '"')
	}
	return nil
}

// decodeBytes sets r.bytes. Bytes from Avro are SQL text already, which is never valid base64.
func (r *Rewriter) decodeBytes(text []byte) (err error) {
	if digits, ok := bytes.CutPrefix(text, []byte(`\x`)); ok {
		r.bytes, err = hex.AppendDecode(r.bytes[:0], digits)
	} else {
		r.bytes, err = base64.StdEncoding.AppendDecode(r.bytes[:0], text)
	}
	if err != nil {
		return errNotBase64
	}
	return nil
}

var errNotBase64 = sqlstate.New(sqlstate.InvalidText, "the value is not valid base64")

func (r *Rewriter) variableDecimal(v jsondoc.Value) error {
	if scale, value := v.Field([]byte("scale")), v.Field([]byte("value")); scale.Exists() && value.Exists() && value.Kind() == jsondoc.String {
		places, scaleErr := strconv.Atoi(string(scale.Raw()))
		text, err := value.Text()
		if scaleErr == nil && err == nil && r.decodeBytes(text) == nil {
			return r.appendDecimal(places)
		}
	}
	return sqlstate.New(sqlstate.InvalidText, "%.80q is not a decimal with a scale and a value in base64", v.Raw())
}

// appendDecimal appends the number whose coefficient is in r.bytes.
func (r *Rewriter) appendDecimal(scale int) error {
	switch {
	case scale == unknownScale:
		return sqlstate.New(sqlstate.InvalidText, "the scale of the decimal is unknown").WithHint("Give the column the scale that it has in the source.")
	case len(r.bytes) == 0:
		return sqlstate.New(sqlstate.InvalidText, "the decimal has no digits")
	case scale > numeric.MaxPrecision || scale < -numeric.MaxPrecision:
		return numeric.Overflow()
	}
	x, err := numericconv.FromBigEndian(r.bytes, max(scale, 0))
	r.out = x.AppendText(r.out)
	for ; scale < 0 && !x.IsZero(); scale++ {
		r.out = append(r.out, '0')
	}
	return err
}
