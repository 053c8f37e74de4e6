package mcpconfig_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/mcpconfig"
)

func TestAPackageHasACommandOnlyIfNothingIsMissing(t *testing.T) {
	for fields, want := range map[string]string{
		`"registryType":"npm","identifier":"@a/b","version":"1.2.3"`:                       "npx -y @a/b@1.2.3",
		`"registryType":"pypi","identifier":"b"`:                                           "uvx b",
		`"registryType":"oci","identifier":"a/b"`:                                          "",
		`"registryType":"npm","identifier":"--call=x"`:                                     "",
		`"registryType":"npm","identifier":"b","version":"github:a/b"`:                     "",
		`"registryType":"npm","identifier":"b","registryBaseUrl":"https://npm.example"`:    "",
		`"registryType":"npm","identifier":"b","environmentVariables":[{"name":"KEY"}]`:    "",
		`"registryType":"npm","identifier":"b","packageArguments":[{"type":"positional"}]`: "",
		`"registryType":"npm","identifier":"b","runtimeArguments":[{"type":"positional"}]`: "",
		`"registryType":"npm","identifier":"b","transport":{"type":"sse"}`:                 "",
	} {
		got := ""
		if command, args, ok := mcpconfig.CommandOf([]byte(`{"transport":{"type":"stdio"},` + fields + `}`)); ok {
			got = command + " " + strings.Join(args, " ")
		}
		if got != want {
			t.Errorf("%s gives %q, want %q", fields, got, want)
		}
	}
}
