package e2e_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestARegistrationThroughAMemberLeavesItsServiceFrozen(t *testing.T) {
	testkit.Installed(t, "consul")
	t.Parallel()
	c := &consul{testkit.StartConsul(t), t}
	c.register("web", "web-1", 8001)
	members := startNodes(t, 2, fmt.Sprintf("audit: {path: audit.jsonl}\nconsul: {proxy: \"on\"}\nregistries: [{name: consul, type: consul, address: %q}]\n", c.URL()))
	for _, n := range members {
		n.has("web", "web-1")
	}
	members[0].obeys("freeze")
	registration := text(object{"Node": "node-web-2", "Address": "10.9.9.9", "Service": object{"ID": "web-2", "Service": "web", "Address": "10.0.0.1", "Port": 8002}})
	if a, err := try(http.MethodPut, members[0].data+"/v1/catalog/register", registration); err != nil || a.status != http.StatusOK {
		t.Fatalf("the registration: %v, %v", a, err)
	}
	members[0].awaits("the member has the registration", "/v1/services/web?max_age=0s", func(a *answer) bool { return strings.Contains(a.ids(), "web-2") })
	out := strings.Join(strings.Fields(members[0].obeys("unfreeze", "web", "--dry-run")), " ")
	if out != "would be unfrozen; 1 service would change SERVICE HEALTHY NOW HEALTHY THEN web 1 2" {
		t.Errorf("the dry run prints %s", out)
	}
	for _, n := range members {
		n.isFrozenAt("web-1")
	}

	members[0].obeys("unfreeze")
	other := members[1]
	other.awaits("the freeze has ended", "/v1/services/web", func(a *answer) bool { return strings.Contains(a.ids(), "web-2") })
	other.stop()
	audited, err := os.ReadFile(filepath.Join(filepath.Dir(other.config), "audit.jsonl"))
	if strings.Count(string(audited), `"freeze-start"`) != 1 || strings.Count(string(audited), `"freeze-end"`) != 1 {
		t.Errorf("the member that took no command has audited %s, %v", audited, err)
	}
}
