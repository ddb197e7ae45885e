package session

import "cmp"

const (
	dumpRollupsSetting      = "skein.dump_rollups"
	definitionScalesSetting = "skein.definition_scales"
)

var dumpRollups = choice(dumpRollupsSetting, "whether pg_dump fails at a view with frozen periods, or writes only its definition", "error", "definition")

var definitionScales = choice(definitionScalesSetting, "whether the new expressions of tables compute with their own scales, or with the fixed ones of release 0.5", "own", "fixed")

// WritesDump reports whether the session has the settings with which pg_dump begins. The application's name would
// not tell, because users can choose it.
func (s *Settings) WritesDump() bool {
	return cmp.Or(s.SearchPath...) == "" && s.text("synchronize_seqscans") == "off"
}

// WantsCompleteDump reports whether the session is that of pg_dump, and has not given up the frozen rows of rollups.
func (s *Settings) WantsCompleteDump() bool {
	return s.WritesDump() && s.text(dumpRollupsSetting) != "definition"
}

// RestoresWithOwnScales reports whether the session has the settings with which a dump begins, and has not chosen fixed scales.
func (s *Settings) RestoresWithOwnScales() bool {
	return s.text("check_function_bodies") == "off" && s.text(definitionScalesSetting) != "fixed"
}
