package views

import (
	"fmt"
	"strings"
)

func statements(writes []write) (out []string) {
	for _, w := range writes {
		out = append(out, w.sql)
	}
	return out
}

func transaction(writes []write) string {
	return "BEGIN; " + strings.Join(append(statements(writes), "COMMIT"), "; ")
}

func (s scenario) tables() []string {
	return append([]string{"CREATE TYPE mood AS ENUM ('sad', 'calm', 'glad')"}, statements(s.setup)...)
}

// definitions create a materialized view, after the plain views that it reads.
func (s scenario) definitions(v *relation) (out []string) {
	for _, r := range v.beneath() {
		if r.storage == plainView {
			out = append(out, fmt.Sprintf("CREATE VIEW %s AS %s", r.name, r.query("")))
		}
	}
	return append(out, fmt.Sprintf("CREATE MATERIALIZED VIEW %s WITH (refresh = 'incremental', tablets = %d) AS %s", v.name, s.viewTablets, v.query("")))
}

// script returns the scenario as input for `skein sql`, with its events as comments.
func (s scenario) script() string {
	lines := append([]string{"SET numeric_rules = " + s.numericRules}, s.tables()...)
	for _, v := range s.views {
		lines = append(lines, s.definitions(v)...)
	}
	for i, r := range s.rounds {
		lines = append(lines, fmt.Sprintf("-- round %d: %s", i+1, r.event))
		lines = append(lines, statements(r.alterations)...)
		for _, writes := range r.transactions {
			lines = append(lines, transaction(writes))
		}
		for _, v := range s.views {
			if v.name != r.skipped {
				lines = append(lines, refresh(v))
			}
		}
	}
	return strings.Join(lines, ";\n") + ";"
}
