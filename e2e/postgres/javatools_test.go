package postgres

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// javaTool returns the arguments of env that run a class of the folder java, without telemetry. E2E_JAVA_TOOLS is the
// folder with those classes and the jars of java/pom.xml.
func javaTool(t *testing.T, class string, args ...string) []string {
	t.Helper()
	tools := required(t, "E2E_JAVA_TOOLS")
	return append([]string{"REDGATE_DISABLE_TELEMETRY=true", "LIQUIBASE_ANALYTICS_ENABLED=false",
		"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Duser.language=en", "-Duser.timezone=UTC", "-cp", tools + ":" + tools + "/*", class}, args...)
}

func jdbcURLOf(s *server) string { return "jdbc:postgresql://" + s.Postgres + "/skein?user=skein" }

// expectAsOnPostgreSQL compares the output of two runs, which must have some parts.
func expectAsOnPostgreSQL(t *testing.T, got, want string, parts ...string) {
	t.Helper()
	harness.NoError(t, harness.ContainsAll(want, parts...))
	if got != want {
		sameLines(t, got, want)
		t.Errorf("the output differs from that on PostgreSQL:\n%s", got)
	}
}

func TestToolFlyway(t *testing.T) {
	required(t, "E2E_JAVA_TOOLS")
	postgres := startPostgreSQL(t)
	run := func(t *testing.T, urls ...string) string {
		return postgres.run(t, "", "env", javaTool(t, "FlywayRun", urls[0], urls[len(urls)-1])...)
	}
	want := run(t, jdbcURLOf(postgres))
	t.Run("one node", func(t *testing.T) {
		expectAsOnPostgreSQL(t, run(t, jdbcURLOf(start(t))), want, "fails with 23505", "repair removes 1", "two at once run 4", "clean leaves 0")
	})
	t.Run("three workers with TLS and logins", func(t *testing.T) {
		expectAsOnPostgreSQL(t, run(t, startForMigrator(t)...), want)
	})
}

// startForMigrator starts three workers and two gateways with TLS. It returns the JDBC URLs of a user who is no superuser.
func startForMigrator(t *testing.T) (urls []string) {
	_, files := harness.PublicFiles(t)
	c, addresses := harness.PlanCluster(t, harness.FreeNodePorts(t, 3), 2), harness.FreePorts(t, 2)
	for i := range c.WorkerArgs {
		c.WorkerArgs[i] = append(c.WorkerArgs[i], "--init-privileges", "--first-user", "ann", "--first-password-file", harness.PasswordFile(t, annsPassword))
	}
	for i, address := range addresses {
		c.GatewayArgs[i] = append(c.GatewayArgs[i], "--postgres", address, "--auth", "users", "--tls-cert", files.Cert, "--tls-key", files.Key)
		urls = append(urls, "jdbc:postgresql://"+address+"/skein?user=migrator&password=secret&sslmode=verify-full&sslrootcert="+url.QueryEscape(files.CA))
	}
	c.StartAll()
	c.AwaitAll()
	ann := harness.DialAs(t, "grpc+tls://"+c.Flight, client.Access{CA: files.CA, User: "ann", Password: annsPassword})
	harness.MustCreate(t, ann, "CREATE TABLE first (a INT) WITH (replicas = 3)")
	harness.MustExec(t, ann, `DROP SCHEMA public CASCADE; CREATE USER migrator PASSWORD 'secret';
		CREATE SCHEMA public AUTHORIZATION migrator; GRANT CREATE ON DATABASE skein TO migrator`)
	return urls
}

func TestToolHibernate(t *testing.T) {
	required(t, "E2E_JAVA_TOOLS")
	run := func(s *server) string { return s.run(t, "", "env", javaTool(t, "HibernateRun", jdbcURLOf(s))...) }
	expectAsOnPostgreSQL(t, run(start(t)), run(startPostgreSQL(t)), "the stale update is refused", "23505 port_name_key", "missing column [mark]", "boats left: 0")
}

func TestToolLiquibase(t *testing.T) {
	required(t, "E2E_JAVA_TOOLS")
	// A generated id has the time, and Skein keeps the query of a view as it was written.
	incidental := regexp.MustCompile(`(?s) id="[\d-]+"|SELECT.*?</createView>`)
	servers, changelogs := []*server{start(t), startPostgreSQL(t)}, []string{}
	for _, s := range servers {
		s.run(t, "", "env", liquibase(t, s, "update"+ofChangelog, "rollback --tag=first"+ofChangelog)...)
		expectRows(t, s.connect(t), "SELECT to_regclass('crate'), count(*) FROM grower", "NULL|0")
		updateAtOnce(t, s)
		expectRows(t, s.connect(t), "SELECT *, (SELECT count(*) FROM databasechangelog) FROM harvest", "Ada|12.50|5")
	}

	diff := servers[0].run(t, "", "env", liquibase(t, servers[0], "diff --reference-url="+jdbcURLOf(servers[1]))...)
	if found := regexp.MustCompile(`(?m)^\w.*\(s\): *$`).FindAllString(diff, -1); strings.TrimSpace(strings.Join(found, "")) != "Changed View(s):" {
		t.Errorf("more than the text of the view differs:\n%s", diff)
	}

	for _, s := range servers {
		folder := t.TempDir()
		file := filepath.Join(folder, "generated.xml")
		s.run(t, "", "env", liquibase(t, s, "generate-changelog --changelog-file="+file, "drop-all",
			"--search-path="+folder+" update --changelog-file=generated.xml", "drop-all")...)
		expectRows(t, s.connect(t), "SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace")
		generated, err := os.ReadFile(file)
		harness.NoError(t, err)
		changelogs = append(changelogs, incidental.ReplaceAllString(string(generated), ""))
	}
	harness.NoError(t, harness.ContainsAll(changelogs[0], "by_grower", "one_label", "invoice", "harvest"))
	sameLines(t, changelogs[0], changelogs[1])
}

const ofChangelog = " --changelog-file=java/changelog.yaml"

// liquibase is javaTool for some commands on one server.
func liquibase(t *testing.T, s *server, commands ...string) []string {
	for i := range commands {
		commands[i] += " --url=" + jdbcURLOf(s)
	}
	return javaTool(t, "LiquibaseRun", commands...)
}

// updateAtOnce runs two updates. It holds Liquibase's lock until both wait for it.
func updateAtOnce(t *testing.T, s *server) {
	c := s.connect(t)
	mustExec(t, c, "UPDATE databasechangeloglock SET locked = true, lockgranted = now(), lockedby = 'the test'")
	var updates errgroup.Group
	for range 2 {
		cmd := s.command(t, "env", liquibase(t, s, "--log-level=info --changelog-lock-poll-rate=1 update"+ofChangelog)...)
		pipe, err := cmd.StderrPipe()
		harness.NoError(t, err)
		harness.NoError(t, cmd.Start())
		var log strings.Builder
		for lines := bufio.NewScanner(io.TeeReader(pipe, &log)); !strings.Contains(lines.Text(), "Waiting for changelog lock"); {
			if !lines.Scan() {
				t.Fatalf("the update has not waited: %v\n%s", cmd.Wait(), &log)
			}
		}
		updates.Go(func() error {
			_, err := io.Copy(&log, pipe)
			if err := errors.Join(err, cmd.Wait()); err != nil {
				return fmt.Errorf("%w\n%s", err, &log)
			}
			return nil
		})
	}
	mustExec(t, c, "UPDATE databasechangeloglock SET locked = false")
	harness.NoError(t, updates.Wait())
}
