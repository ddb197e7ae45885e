package load

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"skein/internal/files/tableformat"
)

// refuseTables fails if a file lies in a Delta, Iceberg or Hudi table. The files of a table's
// metadata folder pass if the user has named that folder.
func refuseTables(files, arguments []string) error {
	seen := map[string]bool{}
	for _, file := range files {
		folder, _ := filepath.Abs(filepath.Dir(file)) // without a working directory, opening fails too
		if seen[folder] {
			continue
		}
		if target, err := filepath.EvalSymlinks(folder); err == nil {
			folder = target
		}
		for below := ""; !seen[folder]; folder, below = filepath.Dir(folder), filepath.Base(folder) {
			seen[folder] = true
			for _, f := range tableformat.All {
				named := func(argument string) bool {
					return slices.Contains(strings.Split(filepath.ToSlash(argument), "/"), f.Folder)
				}
				if below == f.Folder && !slices.ContainsFunc(arguments, func(a string) bool { return !named(a) }) {
					continue
				}
				entries, _ := os.ReadDir(filepath.Join(folder, f.Folder)) // mostly there is no such folder
				if slices.ContainsFunc(entries, func(e os.DirEntry) bool { return f.Marks(e.Name()) }) {
					return f.Refuse(folder)
				}
			}
		}
	}
	return nil
}
