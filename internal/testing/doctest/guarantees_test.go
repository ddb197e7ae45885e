package doctest

import (
	"io/fs"
	"regexp"
	"strings"
	"testing"
)

var namedTest = regexp.MustCompile("`(Test\\w+)`")

func TestEachGuaranteeNamesATest(t *testing.T) {
	var tests strings.Builder
	for _, pattern := range []string{"e2e/*_test.go", "e2e/*/*_test.go"} {
		files, err := fs.Glob(repository, pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			tests.WriteString(read(t, file))
		}
	}
	_, section, _ := strings.Cut(read(t, "README.md"), "\n## Guarantees and limits\n")
	section, _, _ = strings.Cut(section, "\n## ")
	guarantees := strings.Split(section, "\n- ")[1:]
	if len(guarantees) == 0 {
		t.Fatal("README.md lists no guarantees")
	}
	for _, guarantee := range guarantees {
		names := namedTest.FindAllStringSubmatch(guarantee, -1)
		if names == nil {
			t.Errorf("no test is named for: %s", guarantee)
		}
		for _, name := range names {
			if !strings.Contains(tests.String(), "\nfunc "+name[1]+"(") {
				t.Errorf("README.md names %s, which e2e lacks", name[1])
			}
		}
	}
}
