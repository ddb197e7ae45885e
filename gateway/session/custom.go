package session

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"skein/sqlstate"
)

// The bounds of a session's custom settings.
const (
	maxCustom      = 1000
	maxCustomName  = 256       // bytes
	maxCustomBytes = 256 << 10 // of all names and values
)

// namedText is the value of a setting that has no field in Settings.
type namedText struct{ name, value string }

func (s *Settings) findText(name string) (at int, found bool) {
	return slices.BinarySearchFunc(s.texts, name, func(t namedText, name string) int { return strings.Compare(t.name, name) })
}

// text returns the value that a setting without a field was given, or "".
func (s *Settings) text(name string) string {
	if at, found := s.findText(name); found {
		return s.texts[at].value
	}
	return ""
}

// Custom returns the value of a custom setting in lower case, or "".
func (s *Settings) Custom(name string) string { return strings.ToLower(s.text(name)) }

// putText is the inverse of text. It replaces the list, which other Settings may share.
func (s *Settings) putText(name, value string) {
	at, found := s.findText(name)
	rest := s.texts[at:]
	if found {
		rest = rest[1:]
	}
	var added []namedText
	if value != "" {
		added = []namedText{{name, value}}
	}
	s.texts = slices.Concat(s.texts[:at], added, rest)
}

// Bytes estimates the memory of the values that have no fixed size.
func (s *Settings) Bytes() (n int) {
	for _, t := range s.texts {
		n += len(t.name) + len(t.value)
	}
	return n
}

// stored declares a setting that has no field in Settings. read returns a value as SHOW prints it, or a hint if the
// value is invalid.
func stored(name, doc, initial, kind string, read func(text string) (value, hint string)) variable {
	return variable{
		name: name, doc: doc, kind: kind,
		set: func(s *Settings, values []string) error {
			text := strings.Join(values, ", ")
			value, hint := read(text)
			if hint != "" {
				return invalidValue(name, text).WithHint("%s", hint)
			}
			if s.putText(name, value); s.Bytes() > maxCustomBytes {
				return sqlstate.New(sqlstate.ProgramLimitExceeded, "the custom settings of a session can have %d KiB in all", maxCustomBytes>>10).
					WithHint("RESET those that are not needed.")
			}
			return nil
		},
		copy: func(to, from *Settings) { to.putText(name, from.text(name)) },
		show: func(s *Settings) string {
			if value := s.text(name); value != "" {
				return value
			}
			return initial
		},
	}
}

// IsCustom reports whether a name is one that applications may choose: identifiers with dots between
// them, such as app.tenant. The prefix skein is reserved.
func IsCustom(name string) bool {
	parts := strings.Split(name, ".")
	invalid := func(part string) bool {
		return part == "" || strings.ContainsAny(part[:1], "0123456789$") ||
			strings.ContainsFunc(part, func(c rune) bool { return c != '_' && c != '$' && !unicode.IsLetter(c) && !unicode.IsDigit(c) })
	}
	return len(parts) > 1 && len(name) <= maxCustomName && !strings.EqualFold(parts[0], "skein") && !slices.ContainsFunc(parts, invalid)
}

func customVariable(name string) *variable {
	v := stored(name, "", "", "string", func(text string) (string, string) {
		if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
			return "", "Use UTF-8 without zero bytes."
		}
		return text, ""
	})
	v.custom = true
	return &v
}

// Declare notes the name of a setting that the session changes, as Name spells it. As in PostgreSQL, a
// custom setting then exists for the rest of the session, and is empty while it has no value.
func (s *Session) Declare(name string) error {
	s.set.Lock()
	defer s.set.Unlock()
	declared := s.Declared()
	if !IsCustom(name) || slices.Contains(declared, name) {
		return nil
	}
	if len(declared) >= maxCustom {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "a session can have %d custom settings", maxCustom).WithHint("Reuse a name, or connect again.")
	}
	s.declared.Store(new(append(declared, name)))
	return nil
}

// Declared lists the custom settings of Declare. The session may be nil. Do not modify the list.
func (s *Session) Declared() []string {
	if s == nil {
		return nil
	}
	if names := s.declared.Load(); names != nil {
		return *names
	}
	return nil
}
