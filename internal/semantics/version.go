package semantics

import (
	"cmp"
	"strconv"
	"strings"
)

// A release may change what a form of SQL means, or add one. A definition therefore records the compatibility version
// whose rules it follows, as in /* skein: version=7 */, but only if it depends on them. The highest byte of a Set has that
// number. It is 0 for a client's statement, which follows this build.
const (
	versionShift     = 56
	Versions     Set = 0xff << versionShift
	// recorded makes Mark write even DefaultVersion. It is the highest bit.
	recorded Set = 1 << 63

	// VersionSwitch is its name in a comment.
	VersionSwitch = "version"
)

const (
	// Release05 is recorded for a query of that release whose files release 0.6 reads differently.
	Release05 = 5
	// DefaultVersion is the version of stored SQL that records none.
	DefaultVersion = 6
	// FirstRecording is the first version that can read the record.
	FirstRecording = 7
)

// Version returns the compatibility version in s, or 0.
func (s Set) Version() int { return int(s &^ recorded >> versionShift) }

// WithVersion returns s with another compatibility version.
func (s Set) WithVersion(version int) Set { return s&^Versions | Set(version)<<versionShift }

// WithRecordedVersion is WithVersion for a text that no release before FirstRecording can bind, whatever rules it follows.
func (s Set) WithRecordedVersion(version int) Set {
	return s.WithVersion(version).With(recorded, version == DefaultVersion)
}

// VersionWord spells a version for a comment.
func VersionWord(version int) string { return VersionSwitch + "=" + strconv.Itoa(version) }

// ParseVersion reverses VersionWord.
func ParseVersion(word string) (version int, ok bool) {
	digits, found := strings.CutPrefix(word, VersionSwitch+"=")
	n, err := strconv.ParseUint(digits, 10, 7)
	return int(n), found && err == nil && n >= Release05
}

// VersionOf returns the version whose rules stored SQL follows.
func VersionOf(stored string) int { return cmp.Or(Marked(stored).Version(), DefaultVersion) }

// NeededVersion returns the lowest compatibility version that can bind stored SQL, or 0 if the SQL records no version.
func NeededVersion(stored string) int {
	if version := Marked(stored).Version(); version != 0 {
		return max(version, FirstRecording)
	}
	return 0
}
