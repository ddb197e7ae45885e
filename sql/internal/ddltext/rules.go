package ddltext

import (
	"cmp"
	"slices"
	"strings"

	"skein/catalog"
	"skein/exec"
	"skein/internal/base/compat"
	"skein/internal/semantics"
	"skein/sql/internal/querybind"
	"skein/sqlstate"
)

// Stored SQL keeps the semantics and the time zone of the session that declared it. Where it would mean something else
// in the session that runs its printed form, a comment before it names the settings that matter, as in /* skein:
// numeric_rules=skein time_zone=Europe/Berlin */. PostgreSQL can read such a dump too. Skein's numeric rules
// imply Skein's value rules, unless the comment names the value rules. Likewise, a comment that names the dialect
// has Skein's expressions by default, as in release 0.5, and its keywords never mean columns.
const (
	dialectWord = "dialect"
	valuesWord  = "value_rules"
	scalesWord  = "scales"
	zoneWord    = "time_zone"
)

// settings decide what a text means. The zone "" is UTC.
type settings struct {
	behaviors semantics.Set
	zone      string
}

func settingsOf(behaviors semantics.Set, zone string) settings {
	if zone == "UTC" {
		zone = ""
	}
	return settings{behaviors & semantics.Text, zone}
}

// comment says which settings of a definition are printed before it.
type comment struct {
	switches semantics.Set
	zone     bool
}

// applied returns the settings that SessionAt gives a definition with the comment in the session of a reader.
func (c comment) applied(own, reader settings) settings {
	if c.switches.Has(semantics.NumericRules) && !own.behaviors.Has(semantics.NumericRules) {
		reader.behaviors &^= semantics.ValueRules
	}
	if c.switches.Has(semantics.DuckDBDialect) {
		reader.behaviors &^= semantics.DuckDBExpressions
	}
	reader.behaviors = reader.behaviors.WithPart(c.switches, own.behaviors)
	if c.zone {
		reader.zone = own.zone
	}
	return reader
}

// words spells the comment. The switches in first precede the time zone.
func (c comment) words(own settings, first semantics.Set) []string {
	words := own.behaviors.Words(c.switches & first)
	if c.zone {
		words = append(words, zoneWord+"="+cmp.Or(own.zone, "UTC"))
	}
	return append(words, own.behaviors.Words(c.switches&^first)...)
}

// shortestComment returns a comment with which a definition keeps its meaning for all readers. It names the switches in
// always, and no others that it can do without.
func shortestComment(d *definition, always semantics.Set, readers ...settings) comment {
	suffices := func(c comment) bool {
		return !slices.ContainsFunc(readers, func(reader settings) bool { return !d.meansTheSame(c.applied(d.own, reader)) })
	}
	if least := (comment{switches: always}); suffices(least) {
		return least
	}
	c := comment{switches: semantics.Text}
	c.zone = !suffices(c)
	for _, w := range semantics.Switches {
		if shorter := (comment{c.switches&^w.Behaviors | always, c.zone}); suffices(shorter) {
			c = shorter
		}
	}
	return c
}

// SessionAt returns the session under which the SQL at an offset of a text is stored. The result is s, unless comments
// with rules precede the SQL or its opening parentheses.
func SessionAt(text string, offset int, s querybind.Session) (_ querybind.Session, err error) {
	before, closed := strings.CutSuffix(strings.TrimRight(text[:offset], "( \t\r\n"), semantics.CommentClose)
	start := max(strings.LastIndex(before, "/*"), 0)
	words, found := strings.CutPrefix(before[start:], semantics.CommentOpen)
	if !closed || !found {
		return s, nil
	}
	if s, err = SessionAt(text, start, s); err != nil {
		return s, err
	}
	own := s.Semantics()
	own = own.WithVersion(cmp.Or(own.Version(), semantics.DefaultVersion)) // See version.go.
	for _, word := range strings.Fields(words) {
		switch name, value, _ := strings.Cut(word, "="); name {
		case catalog.NumericRulesSetting:
			rules, known := catalog.ParseNumericRules(value)
			if !known {
				return s, sqlstate.New(sqlstate.InvalidParameter, "the comment before the definition has the unknown numeric rules %q", value).WithHint("The valid values are skein and postgresql.")
			}
			own = own.WithNumerics(rules)
			if rules == catalog.SkeinNumerics {
				own &^= semantics.ValueRules
			}
		case valuesWord:
			if own, found = own.WithWord(word); !found {
				return s, sqlstate.New(sqlstate.InvalidParameter, "the comment before the definition has the unknown value rules %q", value).WithHint("The valid values are skein and postgresql.")
			}
		case dialectWord:
			if named, known := own.WithDialect(false).WithWord(word); known {
				own = named
			}
		case scalesWord:
			own = own.With(semantics.FixedScales, value == "fixed").With(semantics.OwnScales, value == "own")
		case semantics.VersionSwitch:
			version, known := semantics.ParseVersion(word)
			if !known {
				return s, sqlstate.New(sqlstate.InvalidParameter, "the comment before the definition has the unknown version %q", value).
					WithHint("The valid values are %d to %d.", semantics.Release05, compat.Version)
			}
			own = own.WithVersion(version)
		case zoneWord:
			s.Zone, err = exec.CheckZone(value)
			if err != nil {
				return s, err
			}
		default:
			named, _ := own.WithWord(word)
			own = own.WithPart(semantics.Text, named)
		}
	}
	return s.WithSemantics(own), nil
}
