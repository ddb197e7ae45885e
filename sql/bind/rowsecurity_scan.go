package bind

import "skein/sql/internal/querybind"

// checkScans refuses a statement that scans a table without applying its row-level security.
func checkScans(s Statement) error {
	_, err := s.substitute(&substitution{check: querybind.CheckScan})
	return err
}
