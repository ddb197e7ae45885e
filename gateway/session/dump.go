package session

import "cmp"

const dumpRollupsSetting = "skein.dump_rollups"

var dumpRollups = choice(dumpRollupsSetting, "whether pg_dump fails at a view with frozen periods, or writes only its definition", "error", "definition")

// WantsCompleteDump reports whether the session has the settings with which pg_dump begins, and has not given up the
// frozen rows of rollups. The application's name would not tell, because users can choose it.
func (s *Settings) WantsCompleteDump() bool {
	hasPreamble := s.text("synchronize_seqscans") == "off" && cmp.Or(s.SearchPath...) == ""
	return hasPreamble && s.text(dumpRollupsSetting) != "definition"
}
