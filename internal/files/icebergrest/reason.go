package icebergrest

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"net/url"
	"regexp"
	"strings"
	"unicode"
)

const (
	// maxReason bounds the characters of a reason, and maxExamined the bytes that it is made from.
	maxReason, maxExamined = 500, 4 << 10
	// secretPiece is the length from which a part of a secret is removed. A catalog may quote only the start of a token.
	secretPiece = 8
	redacted    = "[redacted]"
)

// These match credentials that are not the gateway's, such as the catalog's own. The first group is kept.
var credentialForms = []*regexp.Regexp{
	regexp.MustCompile(`(?i)((?:secret|password|passwd|token|signature|credentials?|authorization|(?:access|api|account|private)[-_. ]?key)(?:[-_.]?(?:id|key))?\\?["']?\s*[=:]\s*)(?:\\?"[^"]*"?|'[^']*'?|(?:(?:bearer|basic)\s+)?[^\s,;&]+)`),
	regexp.MustCompile(`(?i)(\b(?:bearer|basic)\s+)[\w.~+/=-]{16,}`),
	regexp.MustCompile(`(://)[^\s/@]*:[^\s/@]*@`),
	regexp.MustCompile(`(?i)([?&]sig=)[^\s&]+`),
	regexp.MustCompile(`()\b(?:eyJ[\w-]+\.[\w.-]+|A[KS]IA[A-Z0-9]{16})`),
}

// secrets returns the credentials of the catalog's entry, and its current access token.
func (c *client) secrets() []string {
	secrets := []string{c.Token, c.ClientSecret}
	if c.ClientSecret != "" {
		secrets = append(secrets, base64.StdEncoding.EncodeToString([]byte(c.ClientID+":"+c.ClientSecret)))
	}
	if t := c.token.Load(); t != nil {
		secrets = append(secrets, t.text)
	}
	return secrets
}

// reasonIn returns the message in the body of a refusal, on one line and without credentials. It
// returns "" if there is none.
func reasonIn(body []byte, secrets []string) string {
	text := messageIn(body)
	text = withoutSecrets(text[:min(len(text), maxExamined)], secrets)
	for _, form := range credentialForms {
		text = form.ReplaceAllString(text, "${1}"+redacted)
	}
	words := strings.FieldsFunc(strings.ToValidUTF8(text, " "), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	line := []rune(strings.Join(words, " "))
	if len(line) > maxReason {
		return string(line[:maxReason]) + "..."
	}
	return string(line)
}

// messageIn understands the errors of Iceberg's protocol, of OAuth2 and of AWS, and plain text. It
// leaves out stack traces, and the pages of proxies.
func messageIn(body []byte) string {
	body = bytes.TrimSpace(body)
	if !json.Valid(body) {
		if bytes.IndexAny(body, "<{") == 0 {
			return ""
		}
		return string(body)
	}
	var outer struct {
		Error       json.RawMessage
		Description string `json:"error_description"`
		Message     string
	}
	var inner struct{ Message, Type string }
	var code string
	// A part of another form stays empty.
	_ = json.Unmarshal(body, &outer)
	_ = json.Unmarshal(outer.Error, &inner)
	_ = json.Unmarshal(outer.Error, &code)
	kind, message := cmp.Or(inner.Type, code), cmp.Or(inner.Message, outer.Description, outer.Message)
	if kind == "" || message == "" {
		return kind + message
	}
	return message + " (" + kind + ")"
}

// withoutSecrets replaces the secrets in a text, and their longer parts, also if they are encoded for a URL or for JSON.
func withoutSecrets(text string, secrets []string) string {
	hidden := make([]bool, len(text))
	for _, secret := range secrets {
		quoted, _ := json.Marshal(secret) // A string cannot fail.
		for _, form := range []string{secret, url.QueryEscape(secret), url.PathEscape(secret), string(quoted[1 : len(quoted)-1])} {
			n := min(len(form), secretPiece)
			for at := 0; n > 0 && at+n <= len(text); at++ {
				if strings.Contains(form, text[at:at+n]) {
					for i := range n {
						hidden[at+i] = true
					}
				}
			}
		}
	}
	var out strings.Builder
	for at := range len(text) {
		if !hidden[at] {
			out.WriteByte(text[at])
		} else if at == 0 || !hidden[at-1] {
			out.WriteString(redacted)
		}
	}
	return out.String()
}
