package config

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestIcebergCatalogs(t *testing.T) {
	for list, message := range map[string]string{
		"": "", `[{name: a, uri: "http://127.0.0.1", token: "hunter2,x"}]`: "",
		"[{name: a, token: hunter2}]": "entry 1: uri", "[{name: a, secret: hunter2}]": "must be a list", "hunter2": "must be a list",
	} {
		for file, variable := range map[string]string{"iceberg_catalogs: " + list: "A=", "": "SKEIN_ICEBERG_CATALOGS=" + list} {
			fs := pflag.NewFlagSet("gateway", pflag.ContinueOnError)
			GatewayFlags(fs)
			if err := fs.Parse([]string{"--config", writeConfig(t, "workers: ['127.0.0.1:1']\n"+file)}); err != nil {
				t.Fatal(err)
			}
			_, _, err := LoadGateway(fs, []string{variable})
			if (err == nil) != (message == "") || err != nil && (!strings.Contains(err.Error(), message) || strings.Contains(err.Error(), "hunter2")) {
				t.Errorf("%s: got %v", list, err)
			}
		}
	}
}
