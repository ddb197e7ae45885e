package store

import "strings"

var encodedSeparators = strings.NewReplacer("%25", "%", "%2e", ".", "%2f", "/", "%5c", "/", `\`, "/")

// decodeKey returns a key in lower case, with all dots and slashes that a store or a proxy could find in it.
func decodeKey(key string) string {
	key = strings.ToLower(key)
	for decoded := ""; decoded != key; key = encodedSeparators.Replace(key) {
		decoded = key
	}
	return key
}

func hasDotSegment(key string) bool {
	key = "/" + key + "/"
	return strings.Contains(key, "/../") || strings.Contains(key, "/./")
}

// mayEscape reports whether a relative key could escape its folder in a store or proxy that decodes and cleans paths.
// Such a server may decode only some separators, so every ".." counts as a step up, but only a name after a plain slash
// counts as a step down.
func mayEscape(key string) bool {
	if !strings.ContainsAny(key, `%\`) {
		return hasDotSegment(key)
	}
	depth := 0
	for segment := range strings.SplitSeq(key, "/") {
		for i, name := range strings.Split(decodeKey(segment), "/") {
			if name == ".." {
				depth--
			} else if i == 0 && name != "" && name != "." {
				depth++
			}
			if depth < 0 {
				return true
			}
		}
	}
	return false
}
