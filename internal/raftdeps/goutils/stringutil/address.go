// Package stringutil has dragonboat's helpers for addresses.
package stringutil

import "strings"

// CleanAddress returns the form in which a group's founders are stored. It must leave a
// lower-case UUID as it is, or existing logs would not match their groups.
func CleanAddress(a string) string { return strings.ToLower(strings.TrimSpace(a)) }

const unsupported = "skein/internal/raftdeps: the transport and the gossip of dragonboat are not supported"

// IsValidAddress panics. dragonboat calls the Validate method of Skein's transport instead.
func IsValidAddress(string) bool { panic(unsupported) }

// IPV4Regex panics when it is used.
var IPV4Regex unsupportedRegex

type unsupportedRegex struct{}

func (unsupportedRegex) MatchString(string) bool { panic(unsupported) }
