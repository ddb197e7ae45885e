package config

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"
)

func TestOIDC(t *testing.T) {
	load := func(environ string, args ...string) (OIDC, error) {
		fs := pflag.NewFlagSet("dev", pflag.ContinueOnError)
		DevFlags(fs, "/data")
		if err := fs.Parse(args); err != nil {
			t.Fatal(err)
		}
		d, _, err := LoadDev(fs, strings.Fields(environ))
		return d.OIDC, err
	}
	const valid = "SKEIN_AUTH=users SKEIN_OIDC_CLIENT_ID=skein SKEIN_OIDC_ISSUER=https://id.example "
	for environ, reason := range map[string]string{
		valid + "SKEIN_OIDC_ISSUER=http://id.example":                "neither https nor on this machine",
		valid + "SKEIN_OIDC_ISSUER=http://127.0.0.1.example":         "neither https nor on this machine",
		valid + "SKEIN_OIDC_ISSUER=id.example":                       "https://HOST/PATH",
		valid + "SKEIN_OIDC_ISSUER=https://ann:secret@id.example":    "https://HOST/PATH",
		valid + "SKEIN_AUTH=none":                                    "needs auth=users",
		valid + "SKEIN_OIDC_CLIENT_ID=":                              "oidc_client_id is empty",
		valid + "SKEIN_OIDC_DEVICE_CLIENT_SECRET=s":                  "needs oidc_device_client_id",
		"SKEIN_OIDC_CLIENT_SECRET=s":                                 "oidc_issuer is empty",
		valid + "SKEIN_OIDC_ROLES=staff":                             "GROUP=ROLE",
		valid + "SKEIN_OIDC_ISSUER= SKEIN_OIDC_SUPERUSER_GROUPS=ops": "oidc_issuer is empty",
	} {
		if _, err := load(environ); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: %v, want %s", environ, err, reason)
		}
	}
	o, err := load(valid+"SKEIN_OIDC_ISSUER=http://[::1]:9/realm", "--oidc-roles", `staff=readers,staff=writers,"cn=ops,dc=example=ops"`)
	roles, _ := o.RolesOfGroups()
	if diff := cmp.Diff(map[string][]string{"staff": {"readers", "writers"}, "cn=ops,dc=example": {"ops"}}, roles); err != nil || diff != "" {
		t.Error(diff, err)
	}
	if info := o.Info(); info.Audience != "skein" || info.Scopes[0] != "openid" {
		t.Errorf("%+v", info)
	}
}
