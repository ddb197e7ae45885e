package sqllex

import "strings"

// SplitName returns the parts of a dotted name that is given as text, such as
// app."Order". It folds unquoted parts to lower case. It returns nil for a malformed
// name.
func SplitName(text string) []string {
	var parts []string
	for {
		part, rest := cutPart(strings.TrimSpace(text))
		if part == "" {
			return nil
		}
		parts = append(parts, part)
		switch rest = strings.TrimSpace(rest); {
		case rest == "":
			return parts
		case rest[0] != '.':
			return nil
		}
		text = rest[1:]
	}
}

// cutPart removes the first part from a name. The part is "" if it is malformed.
func cutPart(text string) (part, rest string) {
	if !strings.HasPrefix(text, `"`) {
		end := strings.IndexAny(text+".", ". \t\r\n")
		return strings.Map(func(r rune) rune {
			if r >= 'A' && r <= 'Z' {
				return r - 'A' + 'a'
			}
			return r
		}, text[:end]), text[end:]
	}
	for i := 1; i < len(text); i++ {
		if strings.HasPrefix(text[i:], `""`) {
			i++
		} else if text[i] == '"' {
			return strings.ReplaceAll(text[1:i], `""`, `"`), text[i+1:]
		}
	}
	return "", ""
}
