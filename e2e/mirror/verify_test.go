package mirror

import (
	"regexp"
	"slices"
	"strconv"
	"testing"

	"skein/e2e/internal/harness"
)

// verify runs --verify, and checks its exit code and its output.
func (p *pair) verify(code int, flags []string, want ...string) string {
	p.t.Helper()
	stdout, stderr, got := harness.Command(p.t, "", p.arguments(append(flags, "--verify"))...)
	if got != code || harness.ContainsAll(stdout, want...) != nil {
		p.t.Fatalf("--verify gives %d, want %d and %q:\n%s%s", got, code, want, stdout, stderr)
	}
	return stdout
}

const manyRows = `CREATE TABLE t (id int PRIMARY KEY, n int, s text); INSERT INTO t SELECT g, g, '' FROM generate_series(1, 50000) g;
	CREATE TABLE bare AS SELECT g % 10 AS n FROM generate_series(1, 20) g; ALTER TABLE bare REPLICA IDENTITY FULL`

func TestVerifyUnderWrites(t *testing.T) {
	p := startPair(t, manyRows)
	m := p.follow("--tables", "t,bare")
	stop := p.keepWriting(func() string {
		return "UPDATE t SET n = n + 1 WHERE id IN (1, 25000, 50000); UPDATE bare SET n = n + 1"
	})
	equal := []string{`"public"."t": equal, 50000 rows`, `"public"."bare": equal, 20 rows`}
	for range 3 {
		p.verify(0, nil, equal...)
	}
	steady(t, m)
	m.Stop()
	p.sql("UPDATE t SET s = 'behind' WHERE id < 100")
	p.verify(0, nil, equal...)
	stop()
	p.await(leftInSource, "2")
	p.follow("--tables", "t,bare")
	p.same("t", "bare")
}

func TestVerifyNamesDifferences(t *testing.T) {
	p := startPair(t, manyRows, otherTable)
	p.follow("--tables", "t,bare,other")
	// The keyless table keeps its count, and each of its rows still has a twin.
	harness.MustExec(t, p.asMirror(), `UPDATE t SET s = NULL WHERE id = 7; DELETE FROM t WHERE id = 10000; INSERT INTO t VALUES (60000, 0, '');
		UPDATE t SET n = 80001 - n WHERE id IN (40000, 40001); UPDATE bare SET n = 77 WHERE n = 3`)
	out := p.verify(1, nil, `"public"."t": differs`, `"public"."bare": differs`, `"public"."other": equal, 1 row`)
	ranges := regexp.MustCompile(`keys \((\d+)\) to \((\d+)\)`).FindAllStringSubmatch(out, -1)
	for key, want := range map[int]bool{7: true, 10000: true, 25000: false, 40000: true, 40001: true, 60000: true} {
		named := slices.ContainsFunc(ranges, func(r []string) bool {
			from, _ := strconv.Atoi(r[1])
			to, _ := strconv.Atoi(r[2])
			return from <= key && key <= to
		})
		if named != want {
			t.Errorf("key %d is in a range: %v\n%s", key, named, out)
		}
	}
	p.verify(0, []string{"--tables", "other"}, `"other": equal`)
}

func TestVerifyAfterOnce(t *testing.T) {
	p := startPair(t, oneTable)
	p.loginAs("reader", "")
	p.sql("GRANT SELECT ON t TO reader")
	flags := []string{"--name", "nightly", "--schema", "pg"}
	p.succeed(append(flags, "--tables", "t", "--once")...)
	p.verify(0, flags, `"t": equal, 2 rows`)
	p.sql("UPDATE t SET n = 0 WHERE id = 2")
	p.verify(1, flags, `"t": differs`, "keys (")
	p.launch("--verify").AwaitRefusal("no mirror")
}
