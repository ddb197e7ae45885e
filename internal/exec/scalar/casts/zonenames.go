package casts

import (
	"iter"
	"maps"
	"strings"
	"sync"
	"time"
)

// zoneAbbreviations maps abbreviations, in lower case, to seconds east of Greenwich.
var zoneAbbreviations = func() map[string]int64 {
	all := make(map[string]int64)
	for minutes, names := range map[int64]string{
		-600: "hst", -540: "akst", -480: "akdt pst", -420: "mst pdt", -360: "cst mdt", -300: "cdt cot est pet",
		-240: "ast bot edt", -210: "nst", -180: "adt art brt uyt", -150: "ndt", -120: "brst",
		0: "gmt uct ut utc wet z zulu", 60: "bst cet met mez wat west", 120: "cest eet ist mest mesz sast",
		180: "eat eest idt msk", 240: "msd", 270: "aft", 300: "pkt", 345: "npt", 420: "ict",
		480: "awst hkt myt pht sgt", 540: "jst kst", 570: "acst", 600: "aest", 630: "acdt", 660: "aedt",
		720: "nzst nzt", 780: "nzdt",
	} {
		for name := range strings.FieldsSeq(names) {
			all[name] = minutes * 60
		}
	}
	return all
}()

// ZoneAbbreviations yields each abbreviation, in lower case, with its seconds east of Greenwich.
func ZoneAbbreviations() iter.Seq2[string, int64] { return maps.All(zoneAbbreviations) }

// Abbreviation consumes the abbreviation of a time zone if one is next. It returns the
// zone's present offset in seconds, and a location if that offset has changed.
func (s *Scanner) Abbreviation() (seconds int64, history *time.Location, ok bool) {
	var buf wordBuffer
	ahead := *s
	word := ahead.word(&buf)
	if seconds, ok = zoneAbbreviations[string(word)]; !ok {
		return 0, nil, false
	}
	if load := changingAbbreviations[string(word)]; load != nil {
		history, _ = load() // The program embeds these zones.
	}
	*s = ahead
	return seconds, history, true
}

// maxCachedZones bounds zoneCache. The time zone database has about 600 names.
const maxCachedZones = 1024

// zoneCache holds the zones that values have named, because loading one reads a file.
var zoneCache = struct {
	sync.RWMutex
	byName map[string]*time.Location
}{byName: make(map[string]*time.Location)}

// Zone reads the name or the abbreviation of a time zone. An abbreviation has no
// daylight saving time.
func (s *Scanner) Zone() (Zone, error) {
	n := 0
	for c := s.Peek(0); IsLetter(c) || IsDigit(c) || strings.IndexByte("/_+-:", c) >= 0; c = s.Peek(n) {
		n++
	}
	name := s.Rest[:n]
	s.Skip(n)
	short := Scanner{name}
	if seconds, history, ok := short.Abbreviation(); ok && short.Done() {
		if history != nil {
			return Zone{Location: history}, nil
		}
		return FixedZone(seconds), nil
	}
	zoneCache.RLock()
	location := zoneCache.byName[string(name)]
	zoneCache.RUnlock()
	if location != nil {
		return Zone{Location: location}, nil
	}
	location, err := loadZone(string(name))
	if err == nil && len(name) <= maxDatetimeText {
		zoneCache.Lock()
		defer zoneCache.Unlock()
		if len(zoneCache.byName) >= maxCachedZones {
			clear(zoneCache.byName)
		}
		zoneCache.byName[string(name)] = location
	}
	return Zone{Location: location}, err
}
