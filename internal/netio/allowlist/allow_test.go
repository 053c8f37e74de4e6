package allowlist_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
)

func TestAMissingGrantSaysWhatToWrite(t *testing.T) {
	for wanted, want := range map[string]string{
		"https://a.test:8443": `allow: ["https://a.test:8443"] would grant it`,
		allowlist.Any:         `allow: ["https://registry.example.com:8443"] would grant it, with the origin of your registry; a script`,
	} {
		if _, err := allowlist.NewRules([]string{wanted}, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", wanted, err, want)
		}
	}
}
