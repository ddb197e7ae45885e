package kubernetes

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

func TestChartWithAFollower(t *testing.T) {
	objects := func(values string) (rendered, map[string]map[string]any) {
		r, specs := render(t, "skein", "--values=testdata/everything.yaml", "--set=backup.follow.enabled=true,"+values), map[string]map[string]any{}
		for _, m := range r {
			if m.Metadata.Name == "skein-follower" {
				specs[m.Kind] = m.tree["spec"].(map[string]any)
			}
		}
		return r, specs
	}
	r, specs := objects("serviceMonitor.enabled=true")
	checkProcesses(t, r, "follower", "gateway", "restore", "scale", "worker")
	follower := r.processes(t)["follower"]
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(follower.command, follower.env), "--user=nightly", "--exclude=scratch.*",
		"--encrypt-to=age1first --encrypt-to=age1second", "SKEIN_S3_ENDPOINT=", fmt.Sprint("--metrics=:", follower.port("http"))))
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(specs["ServiceMonitor"]), "replacement:skein-follower", "component:follower"))
	equal(t, "the followers", specs["Deployment"]["replicas"], 1)
	_, specs = objects("backup.suspend=true")
	equal(t, "the followers while suspended", specs["Deployment"]["replicas"], 0)
}

func TestChartBackupFlags(t *testing.T) {
	const follow, daily = "backup.follow.enabled=true", "--follow|--base-every=24 hours|--keep-for=14 days"
	relevant := regexp.MustCompile(`^--(follow|base-every|keep|keep-for|encrypt-to|to|identity)(=|$)`)
	for _, test := range []struct{ values, backup, restore string }{
		{"backup.follow=null,backup.encryptTo=null,backup.identitySecret=null,backup.restoreTo=null", "--keep=14", ""},
		{"backup.encryptTo={age1a},backup.identitySecret=own-age", "--keep=14|--encrypt-to=age1a", "--identity=/etc/skein/age/identity"},
		{follow, daily, "--to=latest"},
		{follow + ",backup.follow.baseEvery=null,backup.follow.keepFor=null", daily, "--to=latest"},
		{follow + ",backup.follow.baseEvery=6h,backup.follow.keepFor=", "--follow|--base-every=6h", "--to=latest"},
		{follow + ",backup.restoreTo=2027-03-01 09:30:00+01", daily, "--to=2027-03-01 09:30:00+01"},
		{follow + ",backup.restoreArgs={--manifest,m}", daily, ""},
		{follow + ",backup.restoreArgs={--to=-1h}", daily, "--to=-1h"},
	} {
		flags := map[string][]string{}
		for _, p := range render(t, "skein", "--values=testdata/plaintext.yaml", "--set="+test.values).processes(t) {
			for _, flag := range p.command {
				if relevant.MatchString(flag) {
					flags[p.command[1]] = append(flags[p.command[1]], flag)
				}
			}
		}
		equal(t, "the backup with "+test.values, strings.Join(flags["backup"], "|"), test.backup)
		equal(t, "the restore with "+test.values, strings.Join(flags["restore"], "|"), test.restore)
	}
}
