package flightproto

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
)

// FrequentValue is a value of a column, as an encoded key, and about how many rows
// have it.
type FrequentValue struct {
	Key  []byte
	Rows uint64
}

// FrequentValues is a list of frequent values. Its JSON form is one string, because gateways poll the status of all
// workers every two seconds, and parsing objects would dominate that cost.
type FrequentValues []FrequentValue

// MarshalText returns rows, length of the key and key of each value, in base64.
func (v FrequentValues) MarshalText() ([]byte, error) {
	var raw []byte
	for _, f := range v {
		raw = binary.AppendUvarint(raw, f.Rows)
		raw = binary.AppendUvarint(raw, uint64(len(f.Key)))
		raw = append(raw, f.Key...)
	}
	return base64.StdEncoding.AppendEncode(nil, raw), nil
}

// UnmarshalText reads what MarshalText returned.
func (v *FrequentValues) UnmarshalText(text []byte) error {
	raw, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return fmt.Errorf("frequent values: %w", err)
	}
	list := make(FrequentValues, 0, len(raw)/10+1) // most keys are numbers
	for len(raw) > 0 {
		rows, n := binary.Uvarint(raw)
		if n <= 0 {
			return errFrequent
		}
		size, m := binary.Uvarint(raw[n:])
		if m <= 0 || size > uint64(len(raw)-n-m) {
			return errFrequent
		}
		end := n + m + int(size)
		list = append(list, FrequentValue{Key: raw[n+m : end : end], Rows: rows})
		raw = raw[end:]
	}
	*v = list
	return nil
}

var errFrequent = errors.New("frequent values end early")
