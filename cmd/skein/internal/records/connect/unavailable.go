package connect

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

const (
	placeholder     = "__debezium_unavailable_value"
	placeholderUUID = "b68a35a7-17ad-35b3-af2a-ae46edb4545a" // from the MD5 of placeholder

	maxPlaceholderBytes = 512
)

// placeholders has the placeholder as JSON, in the form for each type of column.
var placeholders = func() map[string]bool {
	text := strconv.Quote(placeholder)
	hstore := "{" + text + ":" + text + "}"
	all := map[string]bool{hstore: true, strconv.Quote(hstore): true}
	for _, s := range []string{placeholder, placeholderUUID, base64.StdEncoding.EncodeToString([]byte(placeholder)),
		hex.EncodeToString([]byte(placeholder)), `\x` + hex.EncodeToString([]byte(placeholder))} {
		all[strconv.Quote(s)], all["["+strconv.Quote(s)+"]"] = true, true
	}
	for _, format := range []string{"%d", "%d.0"} { // An array of numbers has one for each byte.
		var numbers []string
		for _, b := range []byte(placeholder) {
			numbers = append(numbers, fmt.Sprintf(format, b))
		}
		all["["+strings.Join(numbers, ",")+"]"] = true
	}
	return all
}()

// Unavailable reports whether a JSON value is Debezium's placeholder for a TOAST value that an update has not changed.
func Unavailable(value []byte) bool {
	if len(value) < len(placeholder) || len(value) > maxPlaceholderBytes {
		return false
	}
	if value[0] == '"' {
		return placeholders[string(value)]
	}
	compact := make([]byte, 0, maxPlaceholderBytes)
	for _, c := range value {
		if c > ' ' {
			compact = append(compact, c)
		}
	}
	return placeholders[string(compact)]
}
