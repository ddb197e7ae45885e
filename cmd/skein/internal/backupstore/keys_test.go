package backupstore

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
)

func keyFile(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "age-secret-key-1.txt")
	must(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

func TestFingerprintIsOfTheSet(t *testing.T) {
	_, a := newPair(t)
	_, b := newPair(t)
	of := func(recipients ...string) string { return open(t, t.TempDir(), "", recipients...).Keys().Fingerprint() }
	if both := of(a, b); both != of(b, keyFile(t, "# ours\r\n\r\n "+b+"\r\n"+a)) || both == of(a) || of() != "" {
		t.Error("the fingerprint does not depend on just the set of recipients")
	}
}

func TestBadKeysAreRefusedAndNotQuoted(t *testing.T) {
	identity, recipient := newPair(t)
	hybrid, err := age.GenerateHybridIdentity()
	must(t, err)
	expect := func(want string, recipients, files []string, variable string) {
		t.Helper()
		_, err := ParseKeys(recipients, files, variable)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(strings.ToUpper(err.Error()), identity[20:40]) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	for _, value := range []string{identity, strings.ToLower(identity), identity[3:], "'" + identity + "'", recipient + "," + identity,
		keyFile(t, recipient+"\n"+identity), hybrid.String()} {
		expect("holds a private key", []string{value}, nil, "")
	}
	for _, c := range [][2]string{
		{"", "has no public key"}, // as from an unset variable
		{keyFile(t, "# nobody\n"), "has no public key"},
		{recipient[:len(recipient)-1], "value 2 of --encrypt-to is not a valid public key"},
		{keyFile(t, recipient+"\nage1x"), "line 2 of "},
		{"ssh-ed25519 AAAA/B", "SSH keys"},
		{"missing.txt", "missing.txt"},
		{keyFile(t, strings.Repeat("#", maxKeyFile+1)), "too large"},
		{hybrid.Recipient().String(), "can't mix post-quantum"},
	} {
		expect(c[1], []string{recipient, c[0]}, nil, "")
	}
	expect("takes the name of a file", nil, []string{identity}, "")
	expect("not a valid private key", nil, []string{keyFile(t, recipient)}, "")
	expect(IdentityVariable+" is not a valid", nil, nil, identity[:len(identity)-1])
}

func expectRoundTrip(t *testing.T, identity string, recipients ...string) {
	t.Helper()
	s := open(t, t.TempDir(), identity, recipients...)
	f, _ := writeNumbers(t, s, "a", 3)
	if got, err := readNumbers(t, s, f); err != nil || len(got) != 3 {
		t.Errorf("read %v: %v", got, err)
	}
}

func TestPostQuantumKeys(t *testing.T) {
	key, err := age.GenerateHybridIdentity()
	must(t, err)
	expectRoundTrip(t, key.String(), key.Recipient().String())
}

func TestMostRecipients(t *testing.T) {
	identity, recipients := "", make([]string, maxRecipients+1)
	for i := range recipients {
		identity, recipients[i] = newPair(t)
	}
	expectRoundTrip(t, identity, recipients[1:]...)
	if _, err := ParseKeys(recipients, nil, ""); err == nil {
		t.Error("more recipients are accepted than age reads")
	}
}
