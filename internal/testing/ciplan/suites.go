package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// suite is an entry of .ci/suites. That file describes the fields.
type suite struct {
	name, lane     string
	seconds, parts int
	makeArguments  string
	folders        []string
}

// lanes are the queues that run at the same time.
var lanes = []string{"servers", "clients"}

// parseSuites reads the text of .ci/suites.
func parseSuites(text string) ([]*suite, error) {
	var suites []*suite
	for i, line := range strings.Split(text, "\n") {
		fields := strings.Fields(line)
		switch {
		case len(fields) == 0 || fields[0][0] == '#':
		case line[0] == ' ' && len(suites) > 0:
			last := suites[len(suites)-1]
			last.folders = append(last.folders, fields...)
		case len(fields) < 5:
			return nil, fmt.Errorf("line %d: expected a name, a lane, seconds, parts and the arguments of make", i+1)
		default:
			s := &suite{name: fields[0], lane: fields[1], makeArguments: strings.Join(fields[4:], " ")}
			s.seconds, _ = strconv.Atoi(fields[2]) // A malformed number is 0.
			s.parts, _ = strconv.Atoi(fields[3])
			if !slices.Contains(lanes, s.lane) || s.parts < 1 || s.seconds < s.parts || find(suites, s.name) != nil {
				return nil, fmt.Errorf("line %d: expected a new name, a lane among %v, and at least one second for each part", i+1, lanes)
			}
			suites = append(suites, s)
		}
	}
	return suites, nil
}

func find(suites []*suite, name string) *suite {
	if i := slices.IndexFunc(suites, func(s *suite) bool { return s.name == name }); i >= 0 {
		return suites[i]
	}
	return nil
}

// covered counts the files that are in one of the suite's folders.
func (s *suite) covered(files []string) (n int) {
	for _, file := range files {
		if slices.ContainsFunc(s.folders, func(folder string) bool {
			prefix, wildcard := strings.CutSuffix(folder, "*")
			return file == folder || strings.HasPrefix(file, folder+"/") || wildcard && strings.HasPrefix(file, prefix)
		}) {
			n++
		}
	}
	return n
}
