// Package timetz holds the values of the type TIME WITH TIME ZONE, with their stored form and their text.
//
// The stored form is the value's rank in 8 big-endian bytes, so the bytes are in the order of the values. It is part of
// the disk format.
package timetz

import (
	"bytes"
	"encoding/binary"
)

const (
	// MaxOffset bounds the offset from UTC, in seconds. An offset lies strictly between -MaxOffset and MaxOffset.
	MaxOffset = 16 * 3600
	// RanksPerMicro is the difference between the ranks of two values that are a microsecond apart and have the same offset.
	RanksPerMicro = 1 << 17

	microsPerSecond = 1_000_000
	microsPerDay    = 24 * 3600 * microsPerSecond
	storedSize      = 8
)

// Value is a time of day with its offset from UTC.
type Value struct {
	Micros int64 // since local midnight, up to and including 24:00
	Offset int64 // seconds east of UTC
}

// IsValid reports whether the time and the offset are in range.
func (v Value) IsValid() bool {
	isTimeOfDay := v.Micros >= 0 && v.Micros <= microsPerDay
	return isTimeOfDay && v.Offset > -MaxOffset && v.Offset < MaxOffset
}

// UTC returns the microseconds since midnight in UTC. It does not wrap, so it may be negative or exceed a day.
func (v Value) UTC() int64 { return v.Micros - v.Offset*microsPerSecond }

// Rank returns a positive number that orders values as PostgreSQL does: by UTC, and then from east to west.
func (v Value) Rank() int64 {
	return (v.UTC()+MaxOffset*microsPerSecond)*RanksPerMicro + (MaxOffset - v.Offset)
}

// Append appends the stored form of a valid value.
func (v Value) Append(dst []byte) []byte { return binary.BigEndian.AppendUint64(dst, uint64(v.Rank())) }

// Decode reads the stored form. The empty slot of a NULL gives the zero Value.
func Decode(stored []byte) Value {
	if len(stored) != storedSize {
		return Value{}
	}
	rank := binary.BigEndian.Uint64(stored)
	offset := MaxOffset - int64(rank%RanksPerMicro)
	utc := int64(rank/RanksPerMicro) - MaxOffset*microsPerSecond
	return Value{Micros: utc + offset*microsPerSecond, Offset: offset}
}

// AppendText appends hh:mm:ss[.ffffff]+hh[:mm[:ss]], without trailing zeros in the fraction.
func (v Value) AppendText(dst []byte) []byte {
	dst = appendClock(dst, v.Micros/microsPerSecond)
	if fraction := v.Micros % microsPerSecond; fraction != 0 {
		dst = appendTwoDigits(append(dst, '.'), fraction/10_000)
		dst = appendTwoDigits(dst, fraction/100%100)
		dst = appendTwoDigits(dst, fraction%100)
		dst = bytes.TrimRight(dst, "0")
	}
	sign := byte('+')
	if v.Offset < 0 {
		sign = '-'
	}
	dst = appendClock(append(dst, sign), max(v.Offset, -v.Offset))
	switch {
	case v.Offset%3600 == 0:
		return dst[:len(dst)-len(":00:00")]
	case v.Offset%60 == 0:
		return dst[:len(dst)-len(":00")]
	}
	return dst
}

func appendClock(dst []byte, seconds int64) []byte {
	dst = appendTwoDigits(dst, seconds/3600)
	dst = appendTwoDigits(append(dst, ':'), seconds/60%60)
	return appendTwoDigits(append(dst, ':'), seconds%60)
}

func appendTwoDigits(dst []byte, n int64) []byte { return append(dst, byte('0'+n/10), byte('0'+n%10)) }
