package kubernetes

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

const withConsumers = "--values=testdata/consumers.yaml"

func TestChartConsumerWithEverything(t *testing.T) {
	r := render(t, "skein", withConsumers, "--set=consumers.clicks=null")
	checkProcesses(t, r, "consumer", "gateway", "scale", "worker")
	p := r.processes(t)["consumer"]
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(p.command, p.env), "--addr=grpc+tls://skein.data.svc", "--tls-ca=",
		"--brokers=kafka-0:9093,kafka-1:9093", `--table=shop."Orders: $(TZ) $$"`, "--kafka-tls=true", "--kafka-sasl=scram-sha-512", "--kafka-user=skein",
		"--format=avro", "--schema-registry=https://", "--registry-user=reader", "--create --debezium", "TZ=UTC", fmt.Sprint("--metrics=:", p.port("http"))))
	keys := map[string]string{}
	for _, arg := range p.command {
		flag, file, _ := strings.Cut(arg, "=")
		if key, own := strings.CutPrefix(p.files[file], "the value of "); own {
			keys[flag] = key
		}
	}
	equal(t, "the Secrets' keys", keys, map[string]string{
		"--password-file": "password", "--kafka-password-file": "kafka-password", "--registry-password-file": "registry-password",
		"--kafka-ca": "ca.crt", "--kafka-cert": "tls.crt", "--kafka-key": "tls.key", "--registry-ca": "ca.crt",
	})
	equal(t, "its memory", p.Resources.Limits.Memory, "1Gi")
	equal(t, "the hook's memory", r.processes(t)["scale"].Resources.Limits.Memory, "2Gi")
}

func TestChartConsumerWithoutTLS(t *testing.T) {
	r := render(t, longRelease, withConsumers, "--set=consumers.orders=null,tls.enabled=false")
	checkProcesses(t, r, "consumer", "gateway", "scale", "worker")
	equal(t, "its files", slices.Collect(maps.Values(r.processes(t)["consumer"].files)), []string{"the value of password"})
}

func TestChartConsumerObjects(t *testing.T) {
	replicas := func(values string) map[string]any {
		found := map[string]any{}
		for _, m := range render(t, "skein", withConsumers, "--set=serviceMonitor.enabled=true,"+values) {
			name, ok := strings.CutPrefix(m.Metadata.Name, "skein-consumer")
			if !ok {
				continue
			}
			spec := m.tree["spec"].(map[string]any)
			found[m.Kind+name] = spec["replicas"]
			if m.Kind == "Deployment" {
				labels := m.Spec.Template.Metadata.Labels
				equal(t, "the pods' label", "-"+labels["skein/consumer"], name)
				equal(t, "the selector", fmt.Sprint(spec["selector"]), fmt.Sprint(map[string]any{"matchLabels": labels}))
			}
		}
		return found
	}
	equal(t, "two consumers", replicas(""), map[string]any{"Deployment-clicks": 1, "Deployment-orders": 3, "Service": nil, "ServiceMonitor": nil})
	equal(t, "a paused one", replicas("consumers.clicks.replicas=0")["Deployment-clicks"], 0)
	equal(t, "removed ones", len(replicas("consumers.clicks=null,consumers.orders=null")), 0)
	equal(t, "the values of an earlier chart", len(replicas("consumers=null")), 0)
}

func TestChartRefusesBadConsumers(t *testing.T) {
	for values, message := range map[string]string{
		"image.tag=0.5.0":                             "release 0.6",
		"consumers.views.topic=views":                 "brokers",
		"consumers.clicks.existingSecret=":            "existingSecret",
		"consumers.clicks.kafka.sasl=plain":           "user",
		"consumers.orders.kafka.password=x":           "password",
		"consumers.orders.registry.url=https://a:b@c": "url",
		"consumers.clicks.args={--seek=latest}":       "at each start",
	} {
		if out, err := helmTemplate(t, "skein", withConsumers, "--set="+values); err == nil || !strings.Contains(out, message) {
			t.Errorf("%s: %v, want a failure with %q:\n%.500s", values, err, message, out)
		}
	}
}
