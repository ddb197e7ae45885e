package session

import (
	"cmp"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/semantics"
)

var profile = variable{
	name: semantics.ProfileSetting, doc: "whether SQL follows skein, postgresql or duckdb, where no other setting decides",
	set: func(s *Settings, v []string) error {
		s.profile = strings.ToLower(v[0])
		if _, known := semantics.Profile(s.profile); !known {
			return invalidValue(semantics.ProfileSetting, v[0]).WithHint("Use skein, postgresql or duckdb.")
		}
		return nil
	},
	copy: func(to, from *Settings) { to.profile = from.profile },
	show: func(s *Settings) string {
		if s.PostgreSQL && s.profile == "" || s.restoresDump() {
			return "postgresql"
		}
		return cmp.Or(s.profile, "skein")
	},
}

// Semantics resolves the protocol, the profile and the settings that override it. clusterRules is the cluster's
// setting numeric_rules, which applies if none of those decides.
func (s *Settings) Semantics(clusterRules string) semantics.Set {
	rules, _ := catalog.ParseNumericRules(cmp.Or(s.NumericRules, clusterRules)) // The value was validated when it was set.
	own := semantics.Skein.WithNumerics(rules).With(semantics.PostgresClient|semantics.ValueRules, s.PostgreSQL).
		With(semantics.FloatDivision, s.FloatDivision).With(semantics.PreserveNames, s.PreserveNames).With(semantics.DuckDBDialect, s.DuckDB)
	if chosen, isSet := semantics.Profile(s.profile); isSet && !s.restoresDump() {
		own = own.WithPart(semantics.Text&^s.overridden, chosen)
	}
	return own.WithDialect(own.Has(semantics.DuckDBDialect))
}

// restoresDump reports whether the session has the settings with which a script of pg_dump begins, and has not chosen a
// profile itself. Such a script is written for PostgreSQL's profile, whatever the default of the user who runs it.
func (s *Settings) restoresDump() bool {
	hasPreamble := s.text("check_function_bodies") == "off" && cmp.Or(s.SearchPath...) == ""
	return s.PostgreSQL && hasPreamble && !slices.Contains(s.explicit, semantics.ProfileSetting)
}

// overriding makes a setting decide some behaviors in place of the profile, until it is reset.
func overriding(behaviors semantics.Set, v variable) variable {
	out := v
	out.set = func(s *Settings, values []string) error {
		s.overridden |= behaviors
		return v.set(s, values)
	}
	out.copy = func(to, from *Settings) {
		to.overridden = to.overridden.WithPart(behaviors, from.overridden)
		v.copy(to, from)
	}
	return out
}

var integerDivision = overriding(semantics.FloatDivision, variable{
	name: "skein.integer_division", doc: "whether / of two integers truncates; off divides all numbers as floats", kind: "bool",
	set: func(s *Settings, v []string) error {
		on, err := boolean("skein.integer_division", v[0])
		s.FloatDivision = !on
		return err
	},
	copy: func(to, from *Settings) { to.FloatDivision = from.FloatDivision },
	show: func(s *Settings) string { return onOff(!s.Semantics("").Has(semantics.FloatDivision)) },
})

var columnNames = either("skein.column_names",
	"fold makes unquoted column names lower case; preserve keeps them as written, and matches them in any case",
	"fold", "preserve", semantics.PreserveNames, func(s *Settings) *bool { return &s.PreserveNames })

var dialect = either("skein.dialect", "whether SQL that means something else in the two systems follows postgresql or duckdb",
	"postgresql", "duckdb", semantics.DuckDBDialect, func(s *Settings) *bool { return &s.DuckDB })

// either is a setting with two values. The second sets its field, and turns some behaviors on.
func either(name, doc, first, second string, behaviors semantics.Set, field func(*Settings) *bool) variable {
	return overriding(behaviors, variable{
		name: name, doc: doc,
		set: func(s *Settings, v []string) error {
			*field(s) = strings.EqualFold(v[0], second)
			if *field(s) || strings.EqualFold(v[0], first) {
				return nil
			}
			return invalidValue(name, v[0]).WithHint("Use %s or %s.", first, second)
		},
		copy: func(to, from *Settings) { *field(to) = *field(from) },
		show: func(s *Settings) string {
			if s.Semantics("").Has(behaviors) {
				return second
			}
			return first
		},
	})
}
