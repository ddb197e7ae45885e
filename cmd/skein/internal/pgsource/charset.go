package pgsource

import (
	"context"
	"encoding/hex"
	"fmt"
	"strings"
	"sync"
	"unicode/utf8"

	"skein/sqlstate"
)

// untranslatableCharacter is PostgreSQL's code for a character that UTF-8 lacks.
const untranslatableCharacter sqlstate.Code = "22P05"

// InvalidText reports whether PostgreSQL or a Charset has refused to convert a text to UTF-8.
func InvalidText(err error) bool {
	code := Code(err)
	if code == "" && err != nil {
		code = sqlstate.CodeOf(err)
	}
	return code == sqlstate.InvalidByteSequence || code == untranslatableCharacter
}

// Charset converts text from the database's encoding to UTF-8, because the server would abort a whole stream or query
// at one invalid byte. It queries the server once for each distinct character, so that both convert alike. It is safe
// for concurrent use.
type Charset struct {
	conn *Conn

	mu    sync.Mutex
	known map[string]string // "" for a character that UTF-8 lacks
}

// NewCharset takes a connection that stays outside transactions, because an invalid character causes an error on it.
func NewCharset(conn *Conn) *Charset { return &Charset{conn: conn, known: map[string]string{}} }

// Decode fails with an error for which InvalidText holds if a character is invalid. The text then has U+FFFD in its place.
func (c *Charset) Decode(ctx context.Context, data []byte) (string, error) {
	if c.conn.StoresUTF8() && utf8.Valid(data) {
		return string(data), nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var text strings.Builder
	var invalid error
	text.Grow(len(data))
	for len(data) > 0 {
		if data[0] < utf8.RuneSelf {
			text.WriteByte(data[0])
			data = data[1:]
			continue
		}
		character := data[:characterLength(c.conn.Encoding, data)]
		converted, err := c.convert(ctx, character)
		if err != nil {
			return "", err
		}
		if converted == "" {
			if converted = string(utf8.RuneError); invalid == nil {
				invalid = sqlstate.New(sqlstate.InvalidByteSequence, "%#x in the encoding %s is no character of UTF-8", character, c.conn.Encoding)
			}
		}
		text.WriteString(converted)
		data = data[len(character):]
	}
	return text.String(), invalid
}

// DecodeHex is Decode for the result of encode(convert_to(text, 'SQL_ASCII'), 'hex'), with which a query avoids the server's conversion.
func (c *Charset) DecodeHex(ctx context.Context, digits []byte) (string, error) {
	data, err := hex.AppendDecode(nil, digits)
	if err != nil {
		return "", err
	}
	return c.Decode(ctx, data)
}

// convert returns "" for an invalid character.
func (c *Charset) convert(ctx context.Context, character []byte) (string, error) {
	if c.conn.StoresUTF8() {
		return strings.ToValidUTF8(string(character), ""), nil
	}
	if converted, ok := c.known[string(character)]; ok {
		return converted, nil
	}
	converted, err := Value[[]byte](ctx, c.conn, "SELECT convert($1, getdatabaseencoding(), 'UTF8')", character)
	if err != nil && !InvalidText(err) {
		return "", fmt.Errorf("converting text in PostgreSQL: %w", err)
	}
	c.known[string(character)] = string(converted)
	return string(converted), nil
}

// characterLength returns the bytes of the first character, which is not ASCII. In all encodings
// that a database can have, no byte of such a character is ASCII.
func characterLength(encoding string, data []byte) int {
	const singleShift2, singleShift3 = 0x8e, 0x8f
	length := 2
	switch {
	case encoding == "UTF8" || encoding == "SQL_ASCII":
		_, length = utf8.DecodeRune(data)
	case !strings.HasPrefix(encoding, "EUC_"):
		length = 1
	case data[0] == singleShift2 && encoding == "EUC_TW":
		length = 4
	case data[0] == singleShift3:
		length = 3
	}
	for i := 1; i < length; i++ {
		if i == len(data) || data[i] < utf8.RuneSelf {
			return i
		}
	}
	return length
}

// StoresUTF8 reports whether valid text needs no conversion. SQL_ASCII stores the bytes that clients have sent.
func (c *Conn) StoresUTF8() bool { return c.Encoding == "UTF8" || c.Encoding == "SQL_ASCII" }
