package bind

import "skein/sql/internal/querybind"

// checkScans refuses a statement that reads a table without asking for its policies.
func checkScans(s Statement) error {
	_, err := s.substitute(&substitution{check: querybind.CheckScan})
	return err
}
