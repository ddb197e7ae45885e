package kubernetes

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"skein/e2e/internal/containers"
)

// crashes is the annotation of a pod whose container the test expects to end.
const crashes = "crashes"

// runningPod does for one pod what a kubelet does. It is stricter in that it restarts no container:
// one that ends by itself or fails its probes fails the test, unless it belongs to a Job.
type runningPod struct {
	pod
	nodes     *nodes
	alive     context.Context // ends when the pod is deleted
	terminate context.CancelFunc

	mu        sync.Mutex
	network   containers.Network
	container *containers.Container
	powerCut  bool
}

// run returns when the pod is gone, or when ctx ends.
func (r *runningPod) run(ctx context.Context) error {
	if len(r.Spec.Containers) != 1 || len(r.Spec.InitContainers) != 0 {
		return errors.New("the test runs only pods with one container")
	}
	c := r.Spec.Containers[0]
	if err := r.start(c); err != nil {
		return err
	}
	defer r.container.Kill()
	phase, err := r.watch(ctx, c)
	if ctx.Err() != nil {
		return nil
	}
	err = errors.Join(err, r.network.Remove(), r.report(phase, false))
	<-r.alive.Done()
	gone := r.nodes.api.call("DELETE", inNamespace+"/pods/"+r.Metadata.Name, object{"gracePeriodSeconds": 0, "preconditions": object{"uid": r.Metadata.UID}}, nil)
	return errors.Join(err, unlessGone(gone))
}

// unlessGone drops the error about a pod that was deleted or replaced.
func unlessGone(err error) error {
	if errors.Is(err, errNotFound) || errors.Is(err, errConflict) {
		return nil
	}
	return err
}

func (r *runningPod) start(c container) (err error) {
	if links := r.Spec.EnableServiceLinks; links == nil || *links {
		return errors.New("a kubelet would add variables such as SKEIN_PORT for the Services")
	}
	user := r.Spec.SecurityContext
	spec := containers.Spec{Image: c.Image, Hostname: cmp.Or(r.Spec.Hostname, r.Metadata.Name),
		User: user.RunAsUser, Group: user.RunAsGroup, ExtraGroup: user.FSGroup, ReadOnlyRoot: c.SecurityContext.ReadOnlyRootFilesystem}
	if spec.Env, spec.Command, err = r.resolve(c, r.nodes.api.data); err != nil {
		return err
	}
	spec.Env = append(spec.Env, "KUBERNETES_SERVICE_HOST="+apiService, "KUBERNETES_SERVICE_PORT=443")
	folders := map[string]string{}
	for _, v := range r.Spec.Volumes {
		if folders[v.Name], err = r.prepare(v); err != nil {
			return fmt.Errorf("volume %s: %w", v.Name, err)
		}
	}
	for _, m := range c.VolumeMounts {
		spec.Mounts = append(spec.Mounts, containers.Mount{Source: folders[m.Name], Target: m.MountPath, ReadOnly: m.ReadOnly})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.network, err = r.nodes.machine.NewNetwork(); err != nil {
		return err
	}
	spec.Network = r.network
	r.container, err = r.nodes.machine.Start(spec)
	return err
}

// prepare returns the folder of a volume.
func (r *runningPod) prepare(v volume) (string, error) {
	dir, group := filepath.Join(r.nodes.dir, r.Metadata.UID, v.Name), r.Spec.SecurityContext.FSGroup
	switch {
	case v.PersistentVolumeClaim != nil:
		var c claim
		if err := r.nodes.api.call("GET", inNamespace+"/persistentvolumeclaims/"+v.PersistentVolumeClaim.ClaimName, nil, &c); err != nil {
			return "", err
		}
		dir = filepath.Join(r.nodes.dir, c.Spec.VolumeName)
		return dir, giveToGroup(dir, group, 0o660)
	case v.EmptyDir != nil:
		return dir, errors.Join(os.MkdirAll(dir, 0o777), os.Chmod(dir, 0o777), giveToGroup(dir, group, 0o660))
	case v.Projected != nil: // The API server adds it for the service account.
		var answer struct{ Status struct{ Token string } }
		err := r.nodes.api.call("POST", inNamespace+"/serviceaccounts/"+r.Spec.ServiceAccountName+"/token", object{}, &answer)
		return dir, errors.Join(err, project(dir, map[string]string{"token": answer.Status.Token, "ca.crt": r.nodes.api.authority}, 0o600, group))
	case v.Secret == nil && v.DownwardAPI == nil:
		return "", errors.New("the test does not know its kind")
	}
	files, mode, err := r.files(v, r.nodes.api.data)
	return dir, errors.Join(err, project(dir, files, mode, group))
}

// refreshSecrets updates the mounted Secrets, which a kubelet does every minute or so.
func (r *runningPod) refreshSecrets() (err error) {
	for _, v := range r.Spec.Volumes {
		if v.Secret != nil && err == nil {
			_, err = r.prepare(v)
		}
	}
	return err
}

// project writes files that belong to root, behind symbolic links.
func project(dir string, files map[string]string, mode, group int) error {
	err := os.MkdirAll(filepath.Join(dir, "..data"), 0o755)
	for name, text := range files {
		target := filepath.Join("..data", name)
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, target), []byte(text), fs.FileMode(mode)))
		if linked := os.Symlink(target, filepath.Join(dir, name)); !errors.Is(linked, fs.ErrExist) {
			err = errors.Join(err, linked)
		}
	}
	return errors.Join(err, giveToGroup(dir, group, 0o440))
}

// giveToGroup applies fsGroup to all files, as some storage drivers do at each mount whatever the pod's policy.
func giveToGroup(dir string, group int, add fs.FileMode) error {
	return filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil || group == 0 || info.Mode()&fs.ModeSymlink != 0 {
			return err
		}
		mode := info.Mode() | add
		if info.IsDir() {
			mode |= fs.ModeSetgid | 0o110
		}
		return errors.Join(os.Lchown(path, -1, group), os.Chmod(path, mode))
	})
}

// watch probes the container until it ends or the pod is deleted, and returns the pod's last phase.
func (r *runningPod) watch(ctx context.Context, c container) (phase string, err error) {
	if err := r.report("Running", c.ReadinessProbe == nil); err != nil {
		return "Failed", err
	}
	probing, stopProbes := context.WithCancel(r.alive)
	var probes sync.WaitGroup
	var unhealthy error
	probes.Go(func() { unhealthy = r.probe(probing, c) })
	select {
	case <-r.container.Exited:
	case <-r.alive.Done():
	}
	stopProbes()
	probes.Wait()
	r.mu.Lock()
	powerCut := r.powerCut
	r.mu.Unlock()
	switch {
	case powerCut:
		return "Failed", nil
	case r.alive.Err() != nil:
		sleep := time.Duration(c.Lifecycle.PreStop.Sleep.Seconds) * time.Second
		pause(ctx, sleep)
		if ctx.Err() == nil {
			err = r.container.Stop(time.Duration(r.Spec.TerminationGracePeriodSeconds)*time.Second - sleep)
		}
		return "Succeeded", errors.Join(unhealthy, err)
	case r.Metadata.Annotations[crashes] != "": // A kubelet would restart it again and again.
		err = r.report("Running", false)
		<-r.alive.Done()
		return "Failed", err
	case r.Spec.RestartPolicy == "Always":
		return "Failed", fmt.Errorf("the container has ended with exit code %d", r.container.ExitCode())
	case r.container.ExitCode() != 0:
		return "Failed", nil
	}
	return "Succeeded", nil
}

// probe runs the probes until ctx ends. It fails where a kubelet would restart the container.
func (r *runningPod) probe(ctx context.Context, c container) error {
	if c.StartupProbe == nil {
		return nil
	}
	var started bool
	r.repeat(ctx, c, c.StartupProbe, func(ok bool) bool { started = ok; return false })
	if !started && ctx.Err() == nil {
		return errors.New("the startup probe has failed")
	}
	var readiness sync.WaitGroup
	var dead, unreported error
	readiness.Go(func() {
		ready := false
		r.repeat(ctx, c, c.ReadinessProbe, func(ok bool) bool {
			if ok != ready {
				ready, unreported = ok, r.report("Running", ok)
			}
			return unreported == nil
		})
	})
	r.repeat(ctx, c, c.LivenessProbe, func(ok bool) bool {
		if !ok {
			dead = errors.New("the liveness probe has failed")
		}
		return ok
	})
	readiness.Wait()
	return errors.Join(dead, unreported)
}

// repeat passes each verdict of a probe to a function, until that returns false.
func (r *runningPod) repeat(ctx context.Context, c container, p *probe, verdict func(ok bool) bool) {
	// A kubelet does not verify the certificate of a probe either.
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	client := &http.Client{Transport: transport, Timeout: time.Duration(p.TimeoutSeconds) * time.Second}
	url := fmt.Sprintf("%s://%s:%d%s", strings.ToLower(p.HTTPGet.Scheme), r.network.IP, c.port(p.HTTPGet.Port), p.HTTPGet.Path)
	for failures := 0; ctx.Err() == nil; pause(ctx, time.Duration(p.PeriodSeconds)*time.Second) {
		response, err := client.Get(url)
		if failures++; err == nil && response.Body.Close() == nil && response.StatusCode < 400 {
			failures = 0
		}
		if (failures == 0 || failures >= p.FailureThreshold) && ctx.Err() == nil && !verdict(failures == 0) {
			return
		}
	}
}

// report writes the pod's status.
func (r *runningPod) report(phase string, ready bool) error {
	condition := object{"type": "Ready", "status": "False", "lastTransitionTime": time.Now().UTC().Format(time.RFC3339)}
	if ready {
		condition["status"] = "True"
	}
	return unlessGone(r.nodes.api.call("PATCH", inNamespace+"/pods/"+r.Metadata.Name+"/status", object{
		"metadata": object{"uid": r.Metadata.UID},
		"status":   object{"phase": phase, "podIP": r.network.IP, "podIPs": []object{{"ip": r.network.IP}}, "conditions": []object{condition}},
	}, nil))
}

// cutPower ends the pod so that its peers notice nothing but silence.
func (r *runningPod) cutPower() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.powerCut = true
	defer r.container.Kill()
	return r.network.Unplug()
}
