package certs

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/internal/base/certfiles"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func first(t *testing.T) Options {
	o := Options{Dir: filepath.Join(t.TempDir(), "certs"), Cluster: "prod", Hosts: []string{"db.example", "::1"}, Nodes: []uint{7}, Days: 30, Out: io.Discard}
	check(t, Make(o))
	return o
}

func files(t *testing.T, dir string) map[string]string {
	found := map[string]string{}
	check(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := os.ReadFile(filepath.Join(dir, name))
		found[name] = string(data)
		return err
	}))
	return found
}

func verified(t *testing.T, dir, folder, host string, usage x509.ExtKeyUsage) *x509.Certificate {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, folder, "tls.crt"), filepath.Join(dir, folder, "tls.key"))
	check(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(files(t, dir)[folder+"/ca.crt"]))
	_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host, KeyUsages: []x509.ExtKeyUsage{usage}})
	check(t, err)
	return pair.Leaf
}

func TestCertificatesNameTheirOwners(t *testing.T) {
	o := first(t)
	for folder, want := range map[string]certfiles.Owner{"worker": {Cluster: "prod", Workers: true}, "gateway": {Cluster: "prod"}, "node-7": {Cluster: "prod", Node: 7}} {
		verified(t, o.Dir, folder, "", x509.ExtKeyUsageServerAuth)
		if got, err := certfiles.OwnerOf(verified(t, o.Dir, folder, "", x509.ExtKeyUsageClientAuth)); err != nil || got != want {
			t.Errorf("%s is that of %v: %v", folder, got, err)
		}
	}
	for _, host := range o.Hosts {
		if owner, err := certfiles.OwnerOf(verified(t, o.Dir, "server", host, x509.ExtKeyUsageServerAuth)); err == nil {
			t.Errorf("the certificate for clients is that of %v", owner)
		}
	}
	made := files(t, o.Dir)
	if len(made) != 2+4*3 {
		t.Errorf("%d files were made", len(made))
	}
	for name := range made {
		info, err := os.Stat(filepath.Join(o.Dir, name))
		if check(t, err); strings.HasSuffix(name, ".key") && info.Mode().Perm() != 0o600 {
			t.Errorf("%s has mode %v", name, info.Mode())
		}
	}
}

func TestOnlyRenewalChangesCertificates(t *testing.T) {
	o := first(t)
	before := files(t, o.Dir)
	if check(t, Make(o)); !maps.Equal(before, files(t, o.Dir)) {
		t.Error("a second run has changed files")
	}
	check(t, Make(Options{Dir: o.Dir, Days: 90, Renew: true, Out: io.Discard}))
	for name, text := range files(t, o.Dir) {
		if changed := text != before[name]; changed != strings.HasSuffix(name, "tls.crt") {
			t.Errorf("%s has changed: %t", name, changed)
		}
	}
	if leaf := verified(t, o.Dir, "server", "db.example", x509.ExtKeyUsageServerAuth); leaf.NotAfter.Sub(leaf.NotBefore) != 90*day+backdating {
		t.Errorf("it is valid from %v until %v", leaf.NotBefore, leaf.NotAfter)
	}
}

func TestRefusalsChangeNothing(t *testing.T) {
	for want, edit := range map[string]func(*Options){
		"is for cluster":     func(o *Options) { o.Cluster = "test" },
		"add --renew":        func(o *Options) { o.Hosts = []string{"other.example"} },
		"leave the port out": func(o *Options) { o.Hosts = []string{"db.example:8815"} },
		"--days":             func(o *Options) { o.Days = 0 },
		"--node":             func(o *Options) { o.Nodes = []uint{0} },
		"--cluster":          func(o *Options) { o.Dir, o.Cluster = t.TempDir(), "a/b" },
		"never overwritten":  func(o *Options) { check(t, os.Remove(o.path("ca", "ca.key"))) },
		"is missing":         func(o *Options) { check(t, os.RemoveAll(o.path("ca"))) },
		"another authority": func(o *Options) {
			check(t, os.RemoveAll(o.path("ca")))
			check(t, os.Rename(filepath.Join(first(t).Dir, "ca"), o.path("ca")))
		},
	} {
		o := first(t)
		edit(&o)
		before := files(t, o.Dir)
		if err := Make(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if !maps.Equal(before, files(t, o.Dir)) {
			t.Errorf("%s: files have changed", want)
		}
	}
}
