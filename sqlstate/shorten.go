package sqlstate

import "unicode/utf8"

const (
	// maxQuotedBytes is the length of the longest text that a message repeats in full.
	maxQuotedBytes = 64 << 10
	// keptBytes is what remains of a longer one.
	keptBytes = 1 << 10
)

// shortenTexts cuts the very long texts among the arguments of a message. A message may quote any value, and quoting
// takes several times the value's memory.
func shortenTexts(args []any) {
	for i, arg := range args {
		switch text := arg.(type) {
		case string:
			if len(text) > maxQuotedBytes {
				args[i] = start(text)
			}
		case []byte:
			if len(text) > maxQuotedBytes {
				args[i] = start(text)
			}
		}
	}
}

// start returns the first characters of a long text.
func start[T string | []byte](text T) string {
	end := keptBytes
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return string(text[:end]) + "..."
}
