// Package certs makes a cluster's certificate authority and the certificates that it signs.
//
// Each has a folder of its own. The authority's holds ca.crt and ca.key. The others hold ca.crt,
// tls.crt and tls.key, which are the keys of a Kubernetes TLS secret.
package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"skein/internal/base/certfiles"
)

const (
	authorityFolder = "ca"
	serverFolder    = "server"
	authorityDays   = 3650
	day             = 24 * time.Hour
	// backdating allows for clocks that are behind.
	backdating = time.Hour
)

var (
	clusterName = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*$`)
	hostName    = regexp.MustCompile(`^(\*\.)?[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*$`)
)

// Options says which certificates to make.
type Options struct {
	Dir     string
	Cluster string   // "" for that of the certificates in Dir
	Hosts   []string // of the certificate for clients, none for no such certificate
	Nodes   []uint   // the workers that get a certificate of their own
	Days    int
	Renew   bool // Sign all certificates in Dir again.
	Out     io.Writer
}

// Make creates what is missing in a directory. It never changes an authority or a key.
func Make(o Options) error {
	wanted, err := o.plan()
	if err != nil {
		return err
	}
	ca, err := o.authority()
	if err != nil {
		return err
	}
	for _, l := range wanted {
		if l.old == nil {
			continue
		}
		if err := l.old.CheckSignatureFrom(ca.Leaf); err != nil {
			return fmt.Errorf("%s was signed by another authority than that in %s; move it away", o.path(l.folder), o.path(authorityFolder))
		}
	}
	for _, l := range wanted {
		if err := o.issue(ca, l); err != nil {
			return fmt.Errorf("making the certificate in %s: %w", o.path(l.folder), err)
		}
	}
	return nil
}

func (o *Options) path(parts ...string) string {
	return filepath.Join(o.Dir, filepath.Join(parts...))
}

type leaf struct {
	folder string
	owner  *url.URL // nil for the one that clients see
	hosts  []string
	old    *x509.Certificate // nil if it is missing
}

// plan lists the certificates that exist and those that are asked for. It sets the cluster's name.
func (o *Options) plan() ([]leaf, error) {
	if o.Days < 1 || o.Days > authorityDays {
		return nil, fmt.Errorf("--days must be from 1 to %d", authorityDays)
	}
	list, err := o.existing()
	if err != nil {
		return nil, err
	}
	if !clusterName.MatchString(o.Cluster) {
		return nil, errors.New("give the cluster's name with --cluster, in letters, digits, dots, hyphens and underscores")
	}
	add := func(l leaf) *leaf {
		at := slices.IndexFunc(list, func(known leaf) bool { return known.folder == l.folder })
		if at < 0 {
			at, list = len(list), append(list, l)
		}
		return &list[at]
	}
	add(leaf{folder: "worker", owner: certfiles.Owner{Cluster: o.Cluster, Workers: true}.URI()})
	add(leaf{folder: "gateway", owner: certfiles.Owner{Cluster: o.Cluster}.URI()})
	for _, node := range o.Nodes {
		if node == 0 {
			return nil, errors.New("--node takes ids from 1 on")
		}
		add(leaf{folder: fmt.Sprint("node-", node), owner: certfiles.Owner{Cluster: o.Cluster, Node: uint64(node)}.URI()})
	}
	if len(o.Hosts) == 0 {
		return list, nil
	}
	hosts := slices.Clone(o.Hosts)
	for i, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			hosts[i] = ip.String()
		} else if !hostName.MatchString(host) {
			return nil, fmt.Errorf("--host %q is neither a DNS name nor an IP address; leave the port out", host)
		}
	}
	server := add(leaf{folder: serverFolder, hosts: hosts})
	if !o.Renew && slices.ContainsFunc(hosts, func(host string) bool { return !slices.Contains(server.hosts, host) }) {
		return nil, fmt.Errorf("%s is for %s; add --renew to change its hosts", o.path(serverFolder), strings.Join(server.hosts, ", "))
	}
	server.hosts = hosts
	return list, nil
}

// existing reads the certificates in the directory. They must be of one cluster.
func (o *Options) existing() (list []leaf, err error) {
	entries, err := os.ReadDir(o.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		name := e.Name()
		if name != "worker" && name != "gateway" && name != serverFolder && !strings.HasPrefix(name, "node-") || !e.IsDir() {
			continue
		}
		if !exists(o.path(name, "tls.crt")) {
			continue
		}
		pair, err := tls.LoadX509KeyPair(o.path(name, "tls.crt"), o.path(name, "tls.key"))
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w; delete that folder to have it created again", o.path(name), err)
		}
		l := leaf{folder: name, old: pair.Leaf, hosts: pair.Leaf.DNSNames}
		for _, ip := range pair.Leaf.IPAddresses {
			l.hosts = append(l.hosts, ip.String())
		}
		if name != serverFolder {
			owner, err := certfiles.OwnerOf(pair.Leaf)
			if err != nil {
				return nil, fmt.Errorf("reading %s: %w", o.path(name), err)
			}
			if o.Cluster != "" && o.Cluster != owner.Cluster {
				return nil, fmt.Errorf("%s is for cluster %q, not for %q; use a directory for each cluster", o.path(name), owner.Cluster, o.Cluster)
			}
			o.Cluster, l.owner = owner.Cluster, owner.URI()
		}
		list = append(list, l)
	}
	if !exists(o.path(authorityFolder)) && (o.Renew || len(list) > 0) {
		return nil, fmt.Errorf("the authority in %s is missing; restore it, or start over in an empty directory", o.path(authorityFolder))
	}
	return list, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// authority reads the authority, after making it if its folder is missing.
func (o *Options) authority() (tls.Certificate, error) {
	folder := o.path(authorityFolder)
	if !exists(folder) {
		if err := o.makeAuthority(folder); err != nil {
			return tls.Certificate{}, fmt.Errorf("making the authority in %s: %w", folder, err)
		}
	}
	ca, err := tls.LoadX509KeyPair(filepath.Join(folder, "ca.crt"), filepath.Join(folder, "ca.key"))
	switch {
	case err != nil:
		return ca, fmt.Errorf("reading the authority in %s, which is never overwritten: %w", folder, err)
	case !ca.Leaf.IsCA:
		return ca, fmt.Errorf("%s is not the certificate of an authority", filepath.Join(folder, "ca.crt"))
	case time.Now().After(ca.Leaf.NotAfter):
		return ca, fmt.Errorf("the authority in %s has expired; make a new one in another directory", folder)
	}
	return ca, nil
}

// makeAuthority creates the folder with both files atomically, so that an interrupted run can be repeated.
func (o *Options) makeAuthority(folder string) error {
	if err := os.MkdirAll(o.Dir, 0o700); err != nil {
		return err
	}
	staging, err := os.MkdirTemp(o.Dir, ".ca-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(staging) }() // It is gone after the rename.
	key, err := newKey(filepath.Join(staging, "ca.key"))
	if err != nil {
		return err
	}
	now := time.Now()
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Skein authority of " + o.Cluster}, NotBefore: now.Add(-backdating), NotAfter: now.Add(authorityDays * day),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	if err := writePEM(filepath.Join(staging, "ca.crt"), "CERTIFICATE", 0o644, der); err != nil {
		return err
	}
	if err := os.Rename(staging, folder); err != nil {
		return err
	}
	return o.report("made", authorityFolder, "the authority; keep ca.key off the cluster's machines", template.NotAfter)
}

// issue signs a certificate that is missing or to be renewed. A renewal keeps the key, so the files always match.
func (o *Options) issue(ca tls.Certificate, l leaf) error {
	now := time.Now()
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Skein " + l.folder}, NotBefore: now.Add(-backdating), NotAfter: now.Add(time.Duration(o.Days) * day),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	if template.NotAfter.After(ca.Leaf.NotAfter) {
		template.NotAfter = ca.Leaf.NotAfter
	}
	names := strings.Join(l.hosts, ", ")
	if l.owner != nil {
		names, template.URIs, template.ExtKeyUsage = l.owner.String(), []*url.URL{l.owner}, append(template.ExtKeyUsage, x509.ExtKeyUsageClientAuth)
	}
	for _, host := range l.hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	var public crypto.PublicKey
	verb := "renewed"
	switch {
	case l.old != nil && !o.Renew && now.After(l.old.NotAfter):
		return errors.New("it has expired; add --renew")
	case l.old != nil && !o.Renew:
		return o.report("kept", l.folder, names, l.old.NotAfter)
	case l.old != nil:
		public = l.old.PublicKey
	default:
		if err := os.MkdirAll(o.path(l.folder), 0o700); err != nil {
			return err
		}
		key, err := newKey(o.path(l.folder, "tls.key"))
		if err != nil {
			return err
		}
		verb, public = "made", key.Public()
	}
	der, err := x509.CreateCertificate(rand.Reader, template, ca.Leaf, public, ca.PrivateKey)
	if err != nil {
		return err
	}
	if err := writePEM(o.path(l.folder, "ca.crt"), "CERTIFICATE", 0o644, ca.Certificate...); err != nil {
		return err
	}
	if err := writePEM(o.path(l.folder, "tls.crt"), "CERTIFICATE", 0o644, der); err != nil {
		return err
	}
	return o.report(verb, l.folder, names, template.NotAfter)
}

func (o *Options) report(verb, folder, what string, until time.Time) error {
	_, err := fmt.Fprintf(o.Out, "%-7s %s, valid until %s: %s\n", verb, o.path(folder), until.UTC().Format(time.DateOnly), what)
	return err
}

// newKey uses P-256, which every client supports, and with which PostgreSQL's channel binding works.
func newKey(path string) (crypto.Signer, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return key, writePEM(path, "PRIVATE KEY", 0o600, der)
}

// writePEM replaces a file in one step, because a running node may read it.
func writePEM(path, kind string, mode fs.FileMode, blocks ...[]byte) error {
	f, err := os.CreateTemp(filepath.Dir(path), ".new-")
	if err != nil {
		return err
	}
	for _, der := range blocks {
		err = errors.Join(err, pem.Encode(f, &pem.Block{Type: kind, Bytes: der}))
	}
	if err = errors.Join(err, f.Chmod(mode), f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}
