package arrowtype

import (
	"encoding/json"
	"strings"
)

// Uint64 is what Remember returns for that Arrow type.
const Uint64 = `{"type":"uint64"}`

// Text says how the values of a column become text, where its SQL type does not. It is stored with the remembered Arrow type.
type Text struct {
	// TimeFormat is the format in which a file had the values of a TIME, such as H:MM.
	TimeFormat string `json:"time_format,omitempty"`
	// Padding is the length to which the values of a CHAR without a length are padded.
	Padding int `json:"padding,omitempty"`
}

// TextOf returns the Text in a remembered type.
func TextOf(remembered string) (t Text) {
	mayHave := strings.Contains(remembered, `"time_format"`) || strings.Contains(remembered, `"padding"`)
	if !mayHave || json.Unmarshal([]byte(remembered), &t) != nil {
		return Text{}
	}
	return t
}

// Remembered reverses TextOf, for a column that has the Arrow type of its SQL type.
func (t Text) Remembered() string {
	if t == (Text{}) {
		return ""
	}
	text, _ := json.Marshal(t) // Strings and numbers always encode.
	return string(text)
}

// Kept returns the part of a remembered type without which a copy of the column would have other values. A map would
// become a list, 16 bytes would become a UUID, and a time would lose its format.
func Kept(remembered string) string { return ShapeOf(remembered).Remembered() }
