package config

import (
	"strings"
	"testing"
)

func TestToolsNeedARegistryOfMCPServers(t *testing.T) {
	for from, want := range map[string]string{"nobody": `there is no registry "nobody"`, "services": `"services" serves kind service`} {
		text := "registries:\n  - {name: services, type: file, path: x.yaml}\n  - {name: tools, type: tools, from: " + from + "}\n"
		if _, _, err := (Source{}).Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("from: %s: %v, want %q", from, err, want)
		}
	}
}
