package backupstore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"

	"filippo.io/age"

	"skein/sqlstate"
)

// documentFormat is the backup format that introduced documents.
const documentFormat = 4

// NewestFormat is the greatest backup format that this release reads.
const NewestFormat = 6

// Document is a JSON file with a public header, and a body that may be encrypted. One checksum covers both.
type Document struct {
	// SHA256 is that checksum.
	SHA256 string

	name  string
	parts parts
}

// parts are the stored members of a document. It has either Body or Age.
type parts struct {
	// Format repeats a format above documentFormat, so that the checksum covers it.
	Format int             `json:"format,omitempty"`
	Header json.RawMessage `json:"header"`
	Body   json.RawMessage `json:"body,omitempty"`
	// Age is an age file with a boundBody.
	Age []byte `json:"age,omitempty"`
}

// boundBody puts the header under age's authentication. Anybody can recompute the outer checksum.
type boundBody struct {
	Header string          `json:"header_sha256"`
	Body   json.RawMessage `json:"body"`
}

func checksum(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

// Envelope wraps JSON as the member of a file that also states a backup format and the member's checksum.
func Envelope(format int, member string, content []byte) []byte {
	return fmt.Appendf(nil, "{\"format\": %d, \"sha256\": %q, %q: %s}\n", format, checksum(content), member, content)
}

// Seal returns the text of a document. With recipients, each call returns another text.
func (s *Store) Seal(header, body any) ([]byte, error) { return s.SealAs(documentFormat, header, body) }

// SealAs is Seal for a body that needs at least some backup format.
func (s *Store) SealAs(format int, header, body any) (_ []byte, err error) {
	var p parts
	if format > documentFormat {
		p.Format = format
	}
	p.Header, err = json.Marshal(header)
	if err != nil {
		return nil, err
	}
	p.Body, err = json.Marshal(body)
	if err != nil {
		return nil, err
	}
	if s.keys.Encrypts() {
		var stored bytes.Buffer
		w, err := age.Encrypt(&stored, s.keys.recipients...)
		if err != nil {
			return nil, err
		}
		if err := errors.Join(json.NewEncoder(w).Encode(boundBody{checksum(p.Header), p.Body}), w.Close()); err != nil {
			return nil, err
		}
		p.Body, p.Age = nil, stored.Bytes()
	}
	content, err := json.Marshal(p)
	return Envelope(max(format, documentFormat), "document", content), err
}

// IsDocument reports whether a text begins as a document does.
func IsDocument(text []byte) bool { return documentStart.Match(text) }

var documentStart = regexp.MustCompile(`^\{"format": \d+, "sha256": "\w+", "document":`)

// ReadDocument reads a document and verifies its checksum. It needs no key.
func (s *Store) ReadDocument(ctx context.Context, name string) (*Document, error) {
	text, err := s.Read(ctx, name)
	if err != nil {
		return nil, err
	}
	return ParseDocument(s.root+name, text)
}

// ParseDocument fails with DataCorrupted unless text is exactly what Seal has returned. The name is for errors.
func ParseDocument(name string, text []byte) (*Document, error) {
	var sealed struct {
		Format   int
		SHA256   string
		Document json.RawMessage
	}
	switch err := json.Unmarshal(text, &sealed); {
	case err != nil:
		return nil, unusable(name, fmt.Errorf("it is not complete JSON: %w", err))
	case sealed.Format > NewestFormat:
		return nil, unusable(name, fmt.Errorf("it has format %d, and this release reads formats up to %d; use a newer release", sealed.Format, NewestFormat))
	case !bytes.Equal(text, Envelope(max(sealed.Format, documentFormat), "document", sealed.Document)):
		return nil, unusable(name, errors.New("its checksum does not match"))
	}
	d := &Document{SHA256: sealed.SHA256, name: name}
	if err := d.decode(sealed.Document, &d.parts); err != nil {
		return nil, err
	}
	if sealed.Format != max(d.parts.Format, documentFormat) {
		return nil, unusable(name, fmt.Errorf("it does not have format %d, which it states", sealed.Format))
	}
	return d, nil
}

// Encrypted reports whether reading the body needs a private key.
func (d *Document) Encrypted() bool { return d.parts.Age != nil }

// Header decodes the header.
func (d *Document) Header(into any) error { return d.decode(d.parts.Header, into) }

// Body decodes the body of a document. For an encrypted one, it also verifies that the header was written with it.
func (s *Store) Body(d *Document, into any) error {
	if !d.Encrypted() {
		return d.decode(d.parts.Body, into)
	}
	plain, err := s.keys.decrypt(d.name, bytes.NewReader(d.parts.Age))
	if err != nil {
		return err
	}
	text, err := io.ReadAll(plain)
	if err != nil {
		return unusable(d.name, err)
	}
	var bound boundBody
	if err := d.decode(text, &bound); err != nil {
		return err
	}
	if bound.Header != checksum(d.parts.Header) {
		return unusable(d.name, errors.New("its header was changed after it was encrypted"))
	}
	return d.decode(bound.Body, into)
}

func (d *Document) decode(text []byte, into any) error {
	if err := json.Unmarshal(text, into); err != nil {
		return unusable(d.name, err)
	}
	return nil
}

func unusable(name string, why error) error {
	return sqlstate.New(sqlstate.DataCorrupted, "%s cannot be used: %v", name, why).WithHint("Put back a copy of it.")
}
