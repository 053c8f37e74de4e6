package doctorcmd

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/node/config"
)

func TestAPortThatMirrorsShareIsLookedAtOnce(t *testing.T) {
	cfg, err := config.Decode("", []byte(`registries: [{name: a, type: http, listen: ":8081"}, {name: b, type: http, listen: ":8081"},
  {name: c, type: http, listen: ":8082"}, {name: backend, type: http}]`))
	if err != nil {
		t.Fatal(err)
	}
	var keys []string
	for _, port := range portsOf(cfg) {
		keys = append(keys, port.Key)
	}
	if got := strings.Join(keys, " "); got != "http.listen admin.listen registries.a.listen registries.c.listen" {
		t.Error(got)
	}
}
