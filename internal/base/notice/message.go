package notice

import "strings"

// Message is what a routine reports with RAISE, below the level of an error.
type Message struct {
	// Level is debug, log, info, notice or warning.
	Level                    string
	Code, Text, Detail, Hint string
}

// Raise passes a message to Send. Without Send, the List keeps it as a notice, even if it repeats an earlier one.
func (l *List) Raise(m Message) error {
	switch {
	case l == nil:
		return nil
	case l.Send != nil:
		return l.Send(m)
	}
	text := m.Text
	for _, more := range []string{m.Detail, m.Hint} {
		if more != "" {
			text = strings.TrimSuffix(text, ".") + ". " + more
		}
	}
	if m.Level == "warning" {
		text = WarningPrefix + text
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case len(l.texts) < MaxCount:
		l.texts = append(l.texts, Clean(text))
	case len(l.texts) == MaxCount:
		l.texts = append(l.texts, Omitted)
	}
	return nil
}
