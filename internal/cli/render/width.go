package render

import (
	"regexp"
	"strings"
	"unicode/utf8"

	prettytext "github.com/jedib0t/go-pretty/v6/text"
)

// ellipsis stands for text that is not shown.
const ellipsis = "…"

// displayWidth returns the terminal columns that an escaped line takes. Terminals disagree on some emoji, which count
// with their larger width: U+FE0F widens the character before it, and a joined sequence is as wide as its parts.
func displayWidth(line string) int {
	return prettytext.StringWidthWithoutEscSequences(line) + strings.Count(line, "\ufe0f")
}

// widestLine returns the display width of a text with line feeds.
func widestLine(text string) (width int) {
	for line := range strings.SplitSeq(text, "\n") {
		width = max(width, displayWidth(line))
	}
	return width
}

// prefix returns the longest start of a line that fits a width, and that splits neither a grapheme cluster nor an
// escape sequence.
func prefix(line string, width int) string {
	for limit := width; limit > 0; limit-- {
		start := trimClusters(line, limit)
		if displayWidth(start) <= width && !splitsEscape(line, len(start)) {
			return start
		}
	}
	return ""
}

// trimClusters is prettytext.Trim in a time that does not depend on the rest of the line.
func trimClusters(line string, width int) string {
	for window := 2 * utf8.UTFMax * (width + 1); window < len(line); window *= 2 {
		start := prettytext.Trim(line[:window], width)
		sawNextRune := len(start)+utf8.UTFMax <= window
		if sawNextRune {
			return start
		}
	}
	return prettytext.Trim(line, width)
}

// escapeSequence matches what Escape writes for one character.
var escapeSequence = regexp.MustCompile(`^\\(r|x[0-9A-F]{2}|u[0-9A-F]{4})`)

// splitsEscape reports whether an offset lies inside an escape sequence.
func splitsEscape(line string, offset int) bool {
	backslash := strings.LastIndexByte(line[:offset], '\\')
	return backslash >= 0 && backslash+len(escapeSequence.FindString(line[backslash:])) > offset
}

// truncate returns the start of a line with an ellipsis, in at most a width.
func truncate(line string, width int) string {
	return prefix(line, width-displayWidth(ellipsis)) + ellipsis
}

// wrap breaks a line into parts of at most a width. A character that is too wide for any part ends the line with an
// ellipsis, and whole is then false.
func wrap(line string, width int) (parts []string, whole bool) {
	hanging := hangingIndent(line, width)
	for indent := ""; ; indent = hanging {
		room := width - len(indent)
		part := prefix(line, room)
		switch part {
		case line:
			return append(parts, indent+line), true
		case "":
			return append(parts, indent+ellipsis), false
		}
		part = withoutSplitWord(part)
		parts = append(parts, indent+part)
		line = line[len(part):]
	}
}

// hangingIndent returns the spaces before the later parts of an indented line. They keep the tree of a plan visible.
func hangingIndent(line string, width int) string {
	const step = 4
	indent := len(line) - len(strings.TrimLeft(line, " "))
	if indent == 0 {
		return ""
	}
	return strings.Repeat(" ", min(indent+step, width/3))
}

// withoutSplitWord ends a part after its last space, or else its last comma, unless that leaves little of it.
func withoutSplitWord(part string) string {
	for _, separator := range []string{" ", ","} {
		words := part[:strings.LastIndex(part, separator)+1]
		keepsEnough := len(strings.TrimLeft(words, " ")) > len(part)/3
		endsCluster := prefix(part, displayWidth(words)) == words
		if keepsEnough && endsCluster {
			return words
		}
	}
	return part
}

// Wrap breaks the lines of an escaped text so that none is wider than a width. A width of 0 changes nothing.
func Wrap(text string, width int) string {
	if width <= 0 {
		return text
	}
	var lines []string
	for line := range strings.SplitSeq(expandTabs(text), "\n") {
		parts, _ := wrap(line, width) // the ellipsis shows a loss
		for _, part := range parts {
			lines = append(lines, strings.TrimRight(part, " "))
		}
	}
	return strings.Join(lines, "\n")
}

// expandTabs gives tabs the width that they have in a table that is not fitted.
func expandTabs(text string) string { return strings.ReplaceAll(text, "\t", "    ") }
