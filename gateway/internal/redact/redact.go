// Package redact finds and masks what may be a secret in the text of a statement. It relies on names and on the form of
// URLs, so it misses a secret that nothing marks as one.
package redact

import (
	"regexp"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

const mask = "***"

// secretWords also count as parts of names, as in password_hash.
var secretWords = []string{"passw", "passphrase", "pwd", "secret", "token", "credential", "api_key", "apikey", "access_key", "private_key"}

func hasSecretWord(text string) bool {
	lower := strings.ToLower(text)
	return slices.ContainsFunc(secretWords, func(word string) bool { return strings.Contains(lower, word) })
}

// MayHoldSecret reports whether a text has a word for a secret, or a URL with a user or a query.
func MayHoldSecret(text string) bool {
	_, address, _ := strings.Cut(text, "://")
	return strings.ContainsAny(address, "@?") || hasSecretWord(text)
}

var (
	urlUser  = regexp.MustCompile(`://[^\s'"]*@`)
	urlQuery = regexp.MustCompile(`(://[^\s'"?]*\?)[^\s'"]+`)
)

// URLs masks the user and the query of each URL in a text.
func URLs(text string) string {
	return urlQuery.ReplaceAllString(urlUser.ReplaceAllLiteralString(text, "://"+mask+"@"), "${1}"+mask)
}

const (
	// reach is the number of tokens after a secret's name in which its value is expected.
	reach = 8
	// maxDepth bounds the nesting of the function bodies that are searched.
	maxDepth = 3
)

// Statement masks the secrets of an SQL text, and keeps all names and keywords. It masks:
//   - the user and the query of a URL;
//   - a comment that has a word for a secret;
//   - a string that follows such a word closely, or has one and an equals sign or a colon;
//   - the value in a SET of a name with such a word.
func Statement(text string) string {
	if !MayHoldSecret(text) {
		return text
	}
	return statement(text, 0)
}

func statement(text string, depth int) string {
	var out strings.Builder
	lexer, end := sqllex.New(text), 0
	var (
		near                   int      // how many more tokens may be the value of a secret's name
		setting, secretSetting bool     // within the name of a SET; that name is a secret's
		value                  bool     // within the value of such a SET
		head                   []string // the first two tokens of the statement, in lower case
	)
	for {
		t := lexer.Next()
		if gap := text[end:t.Start]; MayHoldSecret(gap) {
			out.WriteString(" /* " + mask + " */ ")
		} else {
			out.WriteString(gap)
		}
		end, near = t.End(), near-1
		shown := t.Text
		if len(head) < 2 {
			head = append(head, strings.ToLower(t.Text))
		}
		switch {
		case t.Kind == sqllex.EOF:
			return out.String()
		case t.Text == ";":
			near, setting, value, head = 0, false, false, head[:0]
		case t.Kind == sqllex.String:
			if shown = constant(t.Text, value || near > 0, depth); shown == t.Text && t.Text[0] == '\'' && hasSecretWord(t.Text) {
				near = 3 // It is the name in set_config(name, value).
			}
		case value && t.Text != ",":
			shown = mask
		case setting && (t.Text == "=" || strings.EqualFold(t.Text, "to")):
			setting, value = false, secretSetting
		case strings.EqualFold(t.Text, "set") && assigns(head):
			setting, secretSetting = true, false
		case t.Text == "(" || t.Text == ",":
			setting = false
		case hasSecretWord(t.Text):
			near, secretSetting = reach+1, true
		}
		out.WriteString(shown)
	}
}

// assigns reports whether SET gives a name a value in a statement that begins with some words. Elsewhere the word
// can be a name itself, as in GRANT ALL ON set.token TO eve, whose grantee must stay.
func assigns(head []string) bool {
	if head[0] == "alter" && len(head) > 1 {
		return slices.Contains([]string{"role", "user", "database"}, head[1])
	}
	return head[0] == "set" || head[0] == "update"
}

// constant masks a string constant, which may be the body of a function.
func constant(text string, named bool, depth int) string {
	if !named && !MayHoldSecret(text) {
		return text
	}
	if tag := strings.IndexByte(text[1:], '$') + 2; !named && text[0] == '$' && depth < maxDepth && len(text) >= 2*tag {
		if body := statement(text[tag:len(text)-tag], depth+1); strings.Contains(body, "'") || !strings.ContainsAny(body, "=:") {
			return text[:tag] + body + text[:tag]
		}
	}
	if text = URLs(text); named || hasSecretWord(text) && strings.ContainsAny(strings.ReplaceAll(text, "://", ""), "=:") {
		return "'" + mask + "'"
	}
	return text
}
