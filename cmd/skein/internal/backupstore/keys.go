package backupstore

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"filippo.io/age"

	"skein/sqlstate"
)

const (
	// IdentityVariable is the environment variable that may hold private keys.
	IdentityVariable = "SKEIN_BACKUP_IDENTITY"
	// maxRecipients is the most that age reads. It writes files for more without an error.
	maxRecipients = 1024
	maxKeyFile    = 4 << 20
)

// ErrNoKey says that a file is encrypted, and that no identity decrypts it.
var ErrNoKey = sqlstate.New(sqlstate.InsufficientPrivilege, "it needs the private key of one of its recipients").
	WithHint("Pass --identity FILE, or set " + IdentityVariable + ". A backup keeps the recipients that it was taken with.")

// Keys are the public keys to encrypt to, and the private keys to decrypt with. The zero value has none.
type Keys struct {
	recipients  []age.Recipient
	fingerprint string
	identities  []age.Identity
}

// NewKeyPair returns a new private key and its public key.
func NewKeyPair() (identity, recipient string, _ error) {
	//lint:ignore SA1019 A post-quantum key cannot share a backup with the keys that earlier releases have made.
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return "", "", err
	}
	return key.String(), key.Recipient().String(), nil
}

// ParseKeys reads the values of --encrypt-to, --identity and IdentityVariable. A recipient is a public key or a
// file of them. No error quotes a key, as those of age do, because a private one may be in the wrong place.
func ParseKeys(recipients, identityFiles []string, identityText string) (k Keys, _ error) {
	if err := k.setRecipients(recipients); err != nil {
		return Keys{}, err
	}
	for _, name := range identityFiles {
		if hasPrivateKey(name) {
			return Keys{}, badKey("--identity takes the name of a file, not a private key").WithHint("Put the key into a file, or into " + IdentityVariable + ".")
		}
		text, err := readKeyFile("--identity", name)
		if err == nil {
			err = k.addIdentities(name, text)
		}
		if err != nil {
			return Keys{}, err
		}
	}
	if identityText != "" {
		if err := k.addIdentities(IdentityVariable, identityText); err != nil {
			return Keys{}, err
		}
	}
	return k, nil
}

func (k *Keys) setRecipients(values []string) error {
	byText := map[string]age.Recipient{}
	for i, value := range values {
		parsed, err := parseRecipients(fmt.Sprintf("value %d of --encrypt-to", i+1), value)
		if err != nil {
			return err
		}
		for _, r := range parsed {
			byText[fmt.Sprint(r)] = r
		}
	}
	if len(byText) == 0 {
		return nil
	} else if len(byText) > maxRecipients {
		return badKey("--encrypt-to names %d recipients, and age reads only files with at most %d", len(byText), maxRecipients)
	}
	sum := sha256.New()
	for _, text := range slices.Sorted(maps.Keys(byText)) {
		k.recipients = append(k.recipients, byText[text])
		fmt.Fprintln(sum, text)
	}
	k.fingerprint = hex.EncodeToString(sum.Sum(nil)[:16])
	// Only encrypting shows that a key is unusable, or that post-quantum keys are mixed with others.
	if _, err := age.Encrypt(io.Discard, k.recipients...); err != nil {
		return badKey("--encrypt-to: %v", err)
	}
	return nil
}

func parseRecipients(source, value string) (_ []age.Recipient, err error) {
	text := strings.TrimSpace(value)
	isKey := strings.HasPrefix(text, "age1") && !strings.ContainsAny(text, `./\`) || strings.HasPrefix(text, "ssh-") && strings.Contains(text, " ")
	if text != "" && !isKey && !hasPrivateKey(text) {
		source = value
		if text, err = readKeyFile("--encrypt-to", value); err != nil {
			return nil, err
		}
	}
	if hasPrivateKey(text) {
		return nil, badKey("%s holds a private key, and --encrypt-to takes public keys", source).WithHint("Pass the public key, which begins with age1.")
	}
	//lint:ignore SA1019 Its successor refuses the keys that earlier releases have made.
	return parseLines(source, text, "public", "age1", age.ParseRecipients)
}

func (k *Keys) addIdentities(source, text string) error {
	parsed, err := parseLines(source, text, "private", "AGE-SECRET-KEY-", age.ParseIdentities)
	k.identities = append(k.identities, parsed...)
	return err
}

// parseLines parses a text with one key on each line, and at least one.
func parseLines[K any](source, text, kind, prefix string, parse func(io.Reader) ([]K, error)) (keys []K, _ error) {
	hint := fmt.Sprintf("A %s key begins with %s, and skein admin backup-key makes a pair. SSH keys, plugins and passphrases are not supported.", kind, prefix)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		key, err := parse(strings.NewReader(line))
		if err != nil {
			if len(lines) > 1 {
				source = fmt.Sprintf("line %d of %s", i+1, source)
			}
			return nil, badKey("%s is not a valid %s key of age", source, kind).WithHint("%s", hint)
		}
		keys = append(keys, key...)
	}
	if len(keys) == 0 {
		return nil, badKey("%s has no %s key", source, kind).WithHint("%s", hint)
	}
	return keys, nil
}

func readKeyFile(flag, name string) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", badKey("%s: %v", flag, err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxKeyFile+1))
	if err != nil {
		return "", badKey("%s: %v", flag, err)
	} else if len(text) > maxKeyFile {
		return "", badKey("%s: %s is too large for a file of keys", flag, name)
	}
	return string(text), nil
}

func hasPrivateKey(text string) bool { return privateKey.MatchString(text) }

// privateKey matches the private keys of age, its plugins and SSH, but no file name such as age-secret-key-1.txt.
var privateKey = regexp.MustCompile(`(?i)(KEY-(PQ-)?|AGE-PLUGIN-[\w-]*)1[a-z0-9]{20}|PRIVATE KEY-----`)

func badKey(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidParameter, format, args...)
}

// Encrypts reports whether there are recipients.
func (k Keys) Encrypts() bool { return len(k.recipients) > 0 }

// CanDecrypt reports whether there are identities.
func (k Keys) CanDecrypt() bool { return len(k.identities) > 0 }

// Fingerprint identifies the set of recipients without revealing them. It is "" if there are none.
func (k Keys) Fingerprint() string { return k.fingerprint }

// Digest identifies a text together with the set of recipients. Checking a guess of the text takes all their public
// keys, which a location does not hold.
func (k Keys) Digest(text string) string {
	mac := hmac.New(sha256.New, fmt.Append(nil, k.recipients))
	mac.Write([]byte(text))
	return hex.EncodeToString(mac.Sum(nil)[:16])
}

// decrypt opens the age file that errors call name.
func (k Keys) decrypt(name string, stored io.Reader) (io.Reader, error) {
	if !k.CanDecrypt() {
		return nil, fmt.Errorf("%s is encrypted: %w", name, ErrNoKey)
	}
	plain, err := age.Decrypt(stored, k.identities...)
	if noMatch := (*age.NoIdentityMatchError)(nil); errors.As(err, &noMatch) {
		return nil, fmt.Errorf("%s is not encrypted to any of the given keys: %w", name, ErrNoKey)
	} else if err != nil {
		return nil, unusable(name, err)
	}
	return plain, nil
}
