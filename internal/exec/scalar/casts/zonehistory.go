package casts

import (
	"encoding/binary"
	"sync"
	"time"

	"skein/columnar"
	"skein/internal/exec/scalar"
)

// AbbreviationFirst names the function that replaces the name of a zone by its StandardTime, if it has one.
const AbbreviationFirst = "abbreviation_first"

func init() {
	scalar.Register(&scalar.Function{Name: AbbreviationFirst, Internal: true, Total: true, Doc: "The offset that a zone's name means as an abbreviation, or else that name.",
		Overloads: []scalar.Overload{scalar.TextForm(func(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
			name := args[0].BytesAt(i)
			if len(name) == len("CET") {
				var buf wordBuffer
				if fixed := StandardTime(string((&Scanner{name}).word(&buf))); fixed != "" {
					return append(dst, fixed...), nil
				}
			}
			return append(dst, name...), nil
		}, scalar.Text)}})
}

// StandardTime returns the fixed zone that an abbreviation means, if a zone with daylight saving time has the
// same name. It returns "" for other names. The name is in lower case.
func StandardTime(name string) string {
	switch name {
	case "cet", "eet", "met", "wet":
		return ZoneOfOffset(zoneAbbreviations[name])
	}
	return ""
}

// changingAbbreviations has the abbreviations, in lower case, whose offsets were not always those of today.
var changingAbbreviations = map[string]func() (*time.Location, error){
	"art": sync.OnceValues(func() (*time.Location, error) { return time.LoadLocation("America/Argentina/Buenos_Aires") }),
	"sgt": sync.OnceValues(func() (*time.Location, error) { return time.LoadLocation("Asia/Singapore") }),
	"msk": sync.OnceValues(moscowStandardTime),
}

// moscowStandardTime returns the zone of MSK, which is +03 except for some years of +04. Europe/Moscow will not
// do, because it has summers of MSD. Package time builds a zone only from the format TZif.
func moscowStandardTime() (*time.Location, error) {
	data := append([]byte("TZif"), make([]byte, 16)...)
	add := func(numbers ...int64) {
		for _, n := range numbers {
			data = binary.BigEndian.AppendUint32(data, uint32(n))
		}
	}
	add(0, 0, 0, 2, 2, 4) // two changes, two offsets, and four bytes of names
	add(time.Date(2011, 3, 26, 23, 0, 0, 0, time.UTC).Unix(), time.Date(2014, 10, 25, 22, 0, 0, 0, time.UTC).Unix())
	data = append(data, 1, 0) // the offset that each change leads to
	for _, hours := range []int64{3, 4} {
		add(hours * 3600)
		data = append(data, 0, 0) // standard time, with the first name
	}
	return time.LoadLocationFromTZData("MSK", append(data, "MSK\x00"...))
}
