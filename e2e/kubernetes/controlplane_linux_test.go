package kubernetes

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/harness"
)

// The test has a network namespace of its own, so these addresses are free.
const (
	etcdClients = "http://127.0.0.1:2379"
	etcdPeers   = "http://127.0.0.1:2380"
	apiAddress  = "127.0.0.1:6443"
	apiServer   = "https://" + apiAddress
	// apiService is the first address of the Services. Pods reach the API server there.
	apiService = "10.232.0.1"
)

const (
	namespace   = "data"
	inNamespace = "/api/v1/namespaces/" + namespace
	// timeout bounds each wait for the cluster.
	timeout = 4 * time.Minute
)

// controllers are those that need no kubelet.
const controllers = "statefulset,deployment,replicaset,job,cronjob,disruption,endpointslice,garbagecollector,serviceaccount," +
	"persistentvolume-binder,pvc-protection,pv-protection"

const kubeconfigText = `{apiVersion: v1, kind: Config, current-context: test,
clusters: [{name: test, cluster: {server: %q, certificate-authority: %q}}],
users: [{name: test, user: {token: %q}}],
contexts: [{name: test, context: {cluster: test, user: test, namespace: %q}}]}`

// controlPlane is etcd, the API server, the controller manager and the scheduler.
type controlPlane struct {
	t          *testing.T
	dir, token string
	authority  string // of the API server's certificate
	http       *http.Client
}

func startControlPlane(t *testing.T) *controlPlane {
	c := &controlPlane{t: t, dir: t.TempDir(), token: rand.Text()}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	harness.NoError(t, err)
	der, err := x509.MarshalECPrivateKey(key)
	harness.NoError(t, err)
	keyFile := c.write("accounts.key", string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})))
	certificate := filepath.Join(c.dir, "apiserver.crt")
	kubeconfig := "--kubeconfig=" + c.write("kubeconfig", fmt.Sprintf(kubeconfigText, apiServer, certificate, c.token, namespace))

	c.start("etcd", "--data-dir="+filepath.Join(c.dir, "etcd"), "--listen-client-urls="+etcdClients, "--advertise-client-urls="+etcdClients,
		"--listen-peer-urls="+etcdPeers, "--initial-advertise-peer-urls="+etcdPeers, "--initial-cluster=default="+etcdPeers)
	c.start("kube-apiserver", "--etcd-servers="+etcdClients, "--cert-dir="+c.dir,
		"--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
		"--token-auth-file="+c.write("tokens", c.token+",admin,admin,system:masters\n"), "--authorization-mode=RBAC",
		"--service-account-issuer="+apiServer, "--service-account-key-file="+keyFile, "--service-account-signing-key-file="+keyFile,
		"--service-cluster-ip-range=10.232.0.0/24",
		"--disable-admission-plugins=TaintNodesByCondition") // No controller would remove the taints.
	await(t, "the API server", func(context.Context) error {
		text, err := os.ReadFile(certificate)
		if err != nil {
			return err
		}
		c.authority = string(text)
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(text)
		c.http = &http.Client{Timeout: harness.Timeout, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}}
		return c.call("GET", "/readyz", nil, nil)
	})
	c.start("kube-controller-manager", kubeconfig, "--secure-port=0", "--leader-elect=false", "--controllers="+controllers,
		"--pvclaimbinder-sync-period=1s", "--flex-volume-plugin-dir="+filepath.Join(c.dir, "plugins"))
	c.start("kube-scheduler", kubeconfig, "--secure-port=0", "--leader-elect=false")
	return c
}

func await(t *testing.T, what string, f func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	pace := time.NewTicker(300 * time.Millisecond)
	defer pace.Stop()
	harness.EventuallyIn(ctx, t, what, func(ctx context.Context) error {
		err := f(ctx)
		if err != nil {
			<-pace.C
		}
		return err
	})
}

func (c *controlPlane) write(name, text string) (path string) {
	path = filepath.Join(c.dir, name)
	harness.NoError(c.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (c *controlPlane) start(program string, args ...string) {
	var log harness.LockedBuffer
	cmd := exec.Command(filepath.Join(*programs, program), args...)
	cmd.Stderr = &log
	harness.NoError(c.t, cmd.Start())
	c.t.Cleanup(func() {
		_, _ = cmd.Process.Kill(), cmd.Wait() // ProcessState tells how it has ended.
		if text := log.String(); cmd.ProcessState.Exited() {
			c.t.Errorf("%s has ended with %v:\n%s", program, cmd.ProcessState, text[max(0, len(text)-4000):])
		}
	})
}

// try runs helm or kubectl, and returns what it has printed.
func (c *controlPlane) try(stdin, program string, args ...string) (string, error) {
	cmd := tool(c.dir, program, args...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %q: %w\n%s", program, args, err, out)
	}
	return string(out), err
}

// run is try for a command that must succeed without a warning, such as one of Pod Security.
func (c *controlPlane) run(program string, args ...string) string {
	c.t.Helper()
	out, err := c.try("", program, args...)
	if harness.NoError(c.t, err); strings.Contains(out, "Warning:") {
		c.t.Errorf("%s %q warns: %s", program, args, out)
	}
	return out
}

func (c *controlPlane) create(manifests string) {
	c.t.Helper()
	_, err := c.try(manifests, "kubectl", "create", "--filename=-")
	harness.NoError(c.t, err)
}

var (
	errNotFound = errors.New("not found")
	errConflict = errors.New("conflict")
)

// object is the body of a request.
type object = map[string]any

// call sends a request to the API server.
func (c *controlPlane) call(method, path string, in object, out any) error {
	var body []byte
	if in != nil {
		body, _ = json.Marshal(in) // It has only maps, lists, strings and numbers.
	}
	request, err := http.NewRequest(method, apiServer+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	if request.Header.Set("Content-Type", "application/json"); method == "PATCH" {
		request.Header.Set("Content-Type", "application/strategic-merge-patch+json")
	}
	response, err := c.http.Do(request)
	if err != nil {
		return err
	}
	body, err = io.ReadAll(response.Body)
	switch err = errors.Join(err, response.Body.Close()); {
	case response.StatusCode == http.StatusNotFound:
		return fmt.Errorf("%s: %w", path, errNotFound)
	case response.StatusCode == http.StatusConflict:
		return fmt.Errorf("%s: %w", path, errConflict)
	case response.StatusCode >= 300:
		return fmt.Errorf("%s %s: %s", method, path, body)
	case err != nil || out == nil:
		return err
	}
	return json.Unmarshal(body, out)
}

func list[T any](c *controlPlane, path string) ([]T, error) {
	var answer struct{ Items []T }
	err := c.call("GET", path, nil, &answer)
	return answer.Items, err
}

// data is a dataSource.
func (c *controlPlane) data(kind, name string) (map[string]string, error) {
	var answer struct{ Data map[string]string }
	if err := c.call("GET", inNamespace+"/"+kind+"s/"+name, nil, &answer); err != nil || kind != "secret" {
		return answer.Data, err
	}
	for key, value := range answer.Data {
		plain, err := base64.StdEncoding.DecodeString(value)
		if err != nil {
			return nil, err
		}
		answer.Data[key] = string(plain)
	}
	return answer.Data, nil
}
