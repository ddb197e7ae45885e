package kubernetes

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"skein/e2e/internal/harness"
	"skein/internal/cli/config"
)

// longRelease has the most characters that Helm allows. A Service's name can have neither its first one nor its dot.
const longRelease = "1.release-with-a-name-that-is-as-long-as-helm-permits"

// manifest is a rendered object.
type manifest struct {
	Kind     string
	Metadata metadata
	Data     map[string]string
	Spec     struct {
		Template    *pod
		JobTemplate struct{ Spec struct{ Template *pod } }
	}
	tree map[string]any // all of it
}

type rendered []manifest

func helmTemplate(t *testing.T, release string, flags ...string) (string, error) {
	needPrograms(t, "test-chart")
	out, err := tool(t.TempDir(), "helm", append([]string{"template", release, chart, "--namespace=data", "--kube-version=1.34.0"}, flags...)...).CombinedOutput()
	return string(out), err
}

func render(t *testing.T, release string, flags ...string) (r rendered) {
	t.Helper()
	text, err := helmTemplate(t, release, flags...)
	if err != nil {
		t.Fatal(text)
	}
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var m manifest
		if err := decoder.Decode(&m.tree); errors.Is(err, io.EOF) {
			return r
		} else if harness.NoError(t, err); m.tree == nil {
			continue
		}
		harness.NoError(t, json.Unmarshal(asJSON(t, m.tree), &m))
		if m.Spec.Template == nil {
			m.Spec.Template = m.Spec.JobTemplate.Spec.Template
		}
		r = append(r, m)
	}
}

func asJSON(t *testing.T, value any) []byte {
	text, err := json.Marshal(value)
	harness.NoError(t, err)
	return text
}

// ownSecrets are the keys that the manual asks for in the Secrets of testdata/everything.yaml.
var ownSecrets = map[string]string{
	"own-auth": "password backup-password cluster-secret", "own-s3": "access-key-id secret-access-key", "own-provider": "ca.crt",
	"own-client": "client-secret device-client-secret", "own-age": "identity",
	"own-consumer": "password kafka-password registry-password", "own-login": "password",
	"own-tls": "ca.crt tls.crt tls.key", "own-worker": "ca.crt tls.crt tls.key", "own-gateway": "ca.crt tls.crt tls.key",
}

// data is a dataSource. A Secret's values stay in base64.
func (r rendered) data(kind, name string) (map[string]string, error) {
	for _, m := range r {
		if strings.EqualFold(m.Kind, kind) && m.Metadata.Name == name {
			return m.Data, nil
		}
	}
	if ownSecrets[name] == "" {
		return nil, fmt.Errorf("there is no %s %s", kind, name)
	}
	values := map[string]string{}
	for key := range strings.FieldsSeq(ownSecrets[name]) {
		values[key] = "the value of " + key
	}
	return values, nil
}

// process is what the container of a pod gets.
type process struct {
	pod
	container
	env, command []string
	files        map[string]string // by path
}

func (r rendered) processes(t *testing.T) map[string]process {
	t.Helper()
	all := map[string]process{}
	for _, m := range r {
		if m.Spec.Template == nil {
			continue
		}
		p := process{pod: *m.Spec.Template, container: m.Spec.Template.Spec.Containers[0], files: map[string]string{}}
		p.Metadata.Name, p.Spec.NodeName = m.Metadata.Name+"-0", "node"
		var err error
		p.env, p.command, err = p.resolve(p.container, r.data)
		harness.NoError(t, err)
		for _, v := range p.Spec.Volumes {
			for _, mount := range p.VolumeMounts {
				if mount.Name == v.Name {
					files, _, err := p.pod.files(v, r.data)
					harness.NoError(t, err)
					for name, text := range files {
						p.files[path.Join(mount.MountPath, name)] = text
					}
				}
			}
		}
		all[p.Name] = p
	}
	return all
}

// load reads the settings of a server as the binary does.
func load[C any](t *testing.T, p process, addFlags func(*pflag.FlagSet), read func(*pflag.FlagSet, []string) (C, []string, error)) C {
	t.Helper()
	flags, file := pflag.NewFlagSet(p.Name, pflag.ContinueOnError), filepath.Join(t.TempDir(), "settings.yaml")
	addFlags(flags)
	harness.NoError(t, flags.Parse(p.command[2:]))
	harness.NoError(t, os.WriteFile(file, []byte(p.files[flags.Lookup(config.FileFlag).Value.String()]), 0o600))
	harness.NoError(t, flags.Set(config.FileFlag, file))
	settings, unknown, err := read(flags, p.env)
	if err != nil || len(unknown) > 0 {
		t.Fatalf("the settings of the %s: unknown %v, error %v", p.Name, unknown, err)
	}
	return settings
}

// checkServer compares a pod with the settings of its process.
func checkServer(t *testing.T, p process, settings config.Process) {
	t.Helper()
	if want := fmt.Sprint(":", p.port("flight"), " :", p.port("http")); settings.Flight+" "+settings.HTTP != want {
		t.Errorf("the %s listens on %s and %s, and its pod has the ports %s", p.Name, settings.Flight, settings.HTTP, want)
	}
	for _, probe := range []*probe{p.StartupProbe, p.ReadinessProbe, p.LivenessProbe} {
		if (probe.HTTPGet.Scheme == "HTTPS") != (settings.HTTPCert != "") {
			t.Errorf("the %s with the HTTP certificate %q has the probe %v", p.Name, settings.HTTPCert, probe.HTTPGet)
		}
	}
	if left := time.Duration(p.Spec.TerminationGracePeriodSeconds-p.Lifecycle.PreStop.Sleep.Seconds) * time.Second; left < settings.Grace+5*time.Second {
		t.Errorf("the %s is killed %v after SIGTERM, and its grace is %v", p.Name, left, settings.Grace)
	}
}

var mountedPath = regexp.MustCompile(`/etc/skein/[\w/.-]+`)

// checkProcesses checks that the binary accepts every command, and returns the settings of the servers.
func checkProcesses(t *testing.T, r rendered, want ...string) (config.Worker, config.Gateway) {
	t.Helper()
	all := r.processes(t)
	if got := slices.Sorted(maps.Keys(all)); !slices.Equal(got, want) {
		t.Fatalf("the containers are %v, want %v", got, want)
	}
	for name, p := range all {
		usage, problem, code := harness.Command(t, "", append(p.command[1:], "--help")...)
		if code != 0 || !regexp.MustCompile(`Usage:\s+skein (\w+ )*`+strings.NewReplacer("follower", "backup", "consumer", "consume").Replace(name)).MatchString(usage) {
			t.Errorf("%q: %s%s", p.command, usage, problem)
		}
		for _, file := range mountedPath.FindAllString(fmt.Sprint(p.command, p.env, p.files["/etc/skein/settings/skein.yaml"]), -1) {
			if _, ok := p.files[file]; !ok {
				t.Errorf("the %s reads %s, which is not mounted", name, file)
			}
		}
		for file := range p.files {
			if base := path.Base(file); base == "ca.key" || base == "identity" && name != "restore" ||
				strings.HasSuffix(base, ".key") && (name == "backup" || name == "follower" || name == "restore") {
				t.Errorf("the %s gets %s", name, file)
			}
		}
	}
	worker, gateway := load(t, all["worker"], config.WorkerFlags, config.LoadWorker), load(t, all["gateway"], config.GatewayFlags, config.LoadGateway)
	checkServer(t, all["worker"], worker.Process)
	checkServer(t, all["gateway"], gateway.Process)
	if gateway.Auth != config.AuthUsers || gateway.ClusterSecret == "" || gateway.ClusterSecret != worker.ClusterSecret {
		t.Errorf("auth is %q, or the nodes share no secret", gateway.Auth)
	}
	return worker, gateway
}

func equal(t *testing.T, what string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestChartLints(t *testing.T) {
	needPrograms(t, "test-chart")
	if out, err := tool(t.TempDir(), "helm", "lint", "--strict", chart, "--values=testdata/everything.yaml", "--kube-version=1.34.0").CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestChartDefaults(t *testing.T) {
	r := render(t, "skein")
	worker, gateway := checkProcesses(t, r, "gateway", "scale", "worker")
	equal(t, "TLS", []bool{gateway.TLS(), gateway.NodeTLS.On(), worker.NodeTLS.On(), gateway.Insecure}, []bool{true, true, true, false})
	equal(t, "privileges", worker.InitPrivileges, true)
	equal(t, "the worker's memory", worker.Limit(), int64(4<<30)/5*4)
	equal(t, "the gateway's memory", gateway.Limit(), int64(2<<30)/5*4)
	equal(t, "the third worker", gateway.Workers[2], "skein-worker-2.skein-worker.data.svc.cluster.local:31401")
	version, _, _ := harness.Command(t, "", "version")
	if _, tag, _ := strings.Cut(r.processes(t)["worker"].Image, ":"); !strings.Contains(version, tag) {
		t.Errorf("the chart's appVersion is %s, and the binary is %s", tag, version)
	}
	var public []any
	for _, m := range r {
		if m.Kind != "Secret" {
			public = append(public, m.tree)
		}
	}
	auth, err := r.data("secret", "skein-auth")
	harness.NoError(t, err)
	for key, encoded := range auth {
		plain, err := base64.StdEncoding.DecodeString(encoded)
		if text := string(asJSON(t, public)); err != nil || len(plain) < 32 || strings.Contains(text, encoded) || strings.Contains(text, string(plain)) {
			t.Errorf("the %s is short, or appears outside its Secret: %v", key, err)
		}
	}
}

func TestChartWithEverything(t *testing.T) {
	r := render(t, "prod", "--values=testdata/everything.yaml", "--set=serviceMonitor.enabled=true,serviceMonitor.labels.release=prometheus")
	worker, gateway := checkProcesses(t, r, "backup", "gateway", "restore", "scale", "worker")
	equal(t, "the worker's settings", fmt.Sprint(worker.Cluster, " ", worker.InitIfEmpty, worker.LogLevel, int64(worker.CacheBytes), worker.FileRoots),
		"prod false DEBUG 3000000000 [/files s3://lake/raw]")
	equal(t, "the bucket", fmt.Sprint(worker.Bucket, " ", worker.BucketCacheBytes(0)>>30, " ", worker.S3Region), "s3://lake/cold 100 eu-west-1")
	equal(t, "the gateway's settings", fmt.Sprint(gateway.LogLevel, gateway.MaxSessions, gateway.StatementTimeout, len(gateway.Workers)), "WARN 2000000 5m0s 3")
	equal(t, "the console's last host", gateway.ConsoleHosts[len(gateway.ConsoleHosts)-1], "db.example.com")
	for field, value := range reflect.ValueOf(gateway.OIDC).Fields() {
		if value.IsZero() {
			t.Errorf("no value of the chart sets OIDC.%s", field.Name)
		}
	}
	kinds := map[string]int{}
	for _, m := range r {
		kinds[m.Kind]++
	}
	equal(t, "the objects", kinds, map[string]int{"ConfigMap": 1, "CronJob": 2, "Deployment": 1, "Job": 1, "NetworkPolicy": 2, "PodDisruptionBudget": 2,
		"Service": 2, "ServiceAccount": 1, "ServiceMonitor": 2, "StatefulSet": 1})
	backup, restore := r.processes(t)["backup"], r.processes(t)["restore"]
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(backup.command, backup.env), "--user=nightly", "db.example.com:443", "SKEIN_S3_ENDPOINT=https://s3.example.com"))
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(restore.command), "--user=ann", "--replace", "--take-over", "--keep-user=nightly"))
}

func TestChartWithABucket(t *testing.T) {
	r := render(t, "skein", "--set=bucket.url=s3://cold/prod,bucket.s3.endpoint=https://s3.example.com,bucket.s3.existingSecret=own-s3")
	worker, gateway := checkProcesses(t, r, "gateway", "scale", "worker")
	equal(t, "the bucket", []string{worker.Bucket, worker.S3Endpoint}, []string{"s3://cold/prod", "https://s3.example.com"})
	if worker.S3AccessKeyID == "" || worker.S3SecretAccessKey == "" || gateway.S3SecretAccessKey != "" {
		t.Error("the workers, and only they, must have the bucket's key")
	}
}

func TestChartWithoutTLSAndWithALongName(t *testing.T) {
	r := render(t, longRelease, "--values=testdata/plaintext.yaml")
	worker, gateway := checkProcesses(t, r, "backup", "gateway", "restore", "scale", "worker")
	equal(t, "the settings", fmt.Sprint(gateway.Insecure, worker.Plaintext, len(gateway.Workers)), "true true 1")
	other := render(t, longRelease[:52]+"z", "--values=testdata/plaintext.yaml")
	for i, m := range r {
		if name := m.Metadata.Name; !strings.HasPrefix(m.Kind, "ClusterRole") && !regexp.MustCompile(`^[a-z][a-z0-9-]{0,62}$`).MatchString(name) ||
			m.Spec.Template != nil && len(name) > 52 || name == other[i].Metadata.Name {
			t.Errorf("a %s has the name %s", m.Kind, name)
		}
	}
}

func TestChartScalesWithoutRestarts(t *testing.T) {
	templates := func(values string) (all []any) {
		for _, m := range render(t, "skein", "--values=testdata/everything.yaml", "--set="+values) {
			if m.Kind == "StatefulSet" || m.Kind == "Deployment" {
				all = append(all, m.tree["spec"].(map[string]any)["template"])
			}
		}
		return all
	}
	before := templates("workers=1")
	equal(t, "the pods' templates", templates("workers=5,gateways=9,bootstrap=true"), before)
	if after := templates("workers=1,worker.settings.cache=1GiB"); !reflect.DeepEqual(after[0], before[0]) || reflect.DeepEqual(after[1], before[1]) {
		t.Error("a setting of the workers must restart them, and no gateway")
	}
}

// Argo CD runs the hook before the first install, when no other object of the chart exists.
func TestChartHookBeforeTheFirstInstall(t *testing.T) {
	hook := render(t, "skein").processes(t)["scale"]
	for _, e := range hook.Env {
		if e.ValueFrom == nil {
			continue
		}
		for _, ref := range []*keyReference{e.ValueFrom.SecretKeyRef, e.ValueFrom.ConfigMapKeyRef} {
			if ref != nil && !ref.Optional {
				t.Errorf("the pod cannot start without %s", ref.Name)
			}
		}
	}
	for _, v := range hook.Spec.Volumes {
		if v.Secret != nil && !v.Secret.Optional {
			t.Errorf("the pod cannot start without %s", v.Secret.SecretName)
		}
	}
	if !slices.Contains(hook.command, "--if-deployed") {
		t.Errorf("%q waits for a cluster", hook.command)
	}
}

func TestChartWithTheFormerRelease(t *testing.T) {
	// helm upgrade --reuse-values leaves out the values that the former chart did not have.
	r := render(t, "skein", "--values=testdata/plaintext.yaml", "--set=image.tag=0.4.0,networkPolicy=null,auth.initPrivileges=null,oidc.existingSecret=null")
	for name, p := range r.processes(t) {
		if found := regexp.MustCompile("if-deployed|take-over|keep-user|PRIVILEGES").FindString(fmt.Sprint(p.command, p.env)); found != "" {
			t.Errorf("the %s gets %s", name, found)
		}
	}
}

func TestChartNetworkPolicies(t *testing.T) {
	// admitted lists who may reach each named port of the pods.
	admitted := func(flags ...string) map[string]string {
		r, got := render(t, "skein", flags...), map[string]string{}
		pods := r.processes(t)
		selected := func(labels map[string]string) string {
			for name, p := range pods {
				if len(labels) > 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(labels)), func(key string) bool { return p.Metadata.Labels[key] != labels[key] }) {
					return name
				}
			}
			return "other"
		}
		type peer struct {
			PodSelector struct{ MatchLabels map[string]string }
		}
		for _, m := range slices.DeleteFunc(r, func(m manifest) bool { return m.Kind != "NetworkPolicy" }) {
			var spec struct {
				peer
				Ingress []struct {
					Ports []struct{ Port int }
					From  []peer
				}
			}
			harness.NoError(t, json.Unmarshal(asJSON(t, m.tree["spec"]), &spec))
			target := pods[selected(spec.PodSelector.MatchLabels)]
			for _, rule := range spec.Ingress {
				sources := ""
				for _, from := range rule.From {
					sources += " " + selected(from.PodSelector.MatchLabels)
				}
				for _, port := range target.Ports {
					if slices.Contains(rule.Ports, struct{ Port int }{port.ContainerPort}) {
						got[target.Name+" "+port.Name] += cmp.Or(sources, " all")
					}
				}
			}
		}
		return got
	}
	equal(t, "by default", len(admitted()), 0)
	equal(t, "without peers", admitted("--set=networkPolicy.enabled=true"), map[string]string{
		"worker flight": " worker gateway scale", "worker raft": " worker", "gateway flight": " all", "gateway postgres": " all",
	})
	equal(t, "with peers", admitted("--values=testdata/everything.yaml"), map[string]string{
		"worker flight": " worker gateway scale", "worker raft": " worker", "worker http": " other",
		"gateway flight": " other backup restore", "gateway postgres": " other", "gateway http": " other other",
	})
	following := admitted("--values=testdata/everything.yaml", "--set=backup.follow.enabled=true")
	equal(t, "with a follower", []string{following["gateway flight"], following["follower http"]}, []string{" other follower restore", " other"})
	consuming := admitted("--values=testdata/everything.yaml", "--values=testdata/consumers.yaml")
	equal(t, "with consumers", []string{consuming["gateway flight"], consuming["consumer http"]}, []string{" other backup restore consumer", " other"})
}

func TestChartRefusesBadValues(t *testing.T) {
	for values, message := range map[string]string{
		"workers=0":                 "workers",
		"workers=2":                 "cannot lose one",
		"wokers=5":                  "wokers",
		"worker.storage.size=50":    "size",
		"settings.cluster_secret=x": "as SKEIN_CLUSTER_SECRET",
		"settings.s3_roots[0].secret_access_key=x":                    "s3_roots holds a secret",
		"gateway.settings.iceberg_catalogs[0].token=x":                "iceberg_catalogs holds a secret",
		"gateway.settings.auth=none":                                  "sets auth itself",
		"worker.settings.data=/tmp":                                   "sets data itself",
		"nodeTLS.workerSecret=own":                                    "or neither",
		"tls.publicAuthority=true":                                    "needs tls.existingSecret",
		"oidc.clientID=skein":                                         "need oidc.issuer",
		"oidc.issuer=https://login.example.com":                       "needs oidc.clientID",
		"backup.url=s3://b":                                           "not both",
		"backup.url=s3://b,backup.claim=":                             "needs backup.s3.region",
		"gateway.settings.oidc_client_secret=x":                       "as SKEIN_OIDC_CLIENT_SECRET",
		"networkPolicy.clients[0].podSelecter.a=b":                    "podSelecter",
		"networkPolicy.enabled=true,serviceMonitor.enabled=true":      "networkPolicy.monitoring",
		"bucket.url=s3://b":                                           "needs bucket.s3.region",
		"bucket.url=s3://key:secret@b":                                "url",
		"bucket.cache=1GiB":                                           "need bucket.url",
		"bucket.url=s3://b,bucket.s3.region=a,settings.s3_timeout=1m": "Leave bucket.s3 empty",
		"bucket.url=s3://b,bucket.s3.region=a,image.tag=0.6.0":        "release 0.7",
		"backup.user=admin":                                           "must differ",
		"backup.follow.enabled=true,backup.claim=":                    "needs backup.url or backup.claim",
		"backup.follow.enabled=true,image.tag=0.4.0":                  "release 0.5",
		"backup.encryptTo={age1a},image.tag=0.4.0":                    "release 0.5",
		"backup.encryptTo={AGE-SECRET-KEY-1A}":                        "hold a private key",
		"backup.follow.keep=7":                                        "keep",
	} {
		t.Run(values, func(t *testing.T) {
			t.Parallel()
			if out, err := helmTemplate(t, "skein", "--values=testdata/plaintext.yaml", "--set="+values); err == nil || !strings.Contains(out, message) {
				t.Errorf("%v, want a failure with %q:\n%.500s", err, message, out)
			}
		})
	}
}
