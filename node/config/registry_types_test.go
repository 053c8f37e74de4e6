package config

import (
	"fmt"
	"slices"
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

// The tests of the promises demand a driver for each line of this file.
func TestTheListOfTypesIsThatOfTheCode(t *testing.T) {
	var lines []string
	for name, kinds := range RegistryKinds() {
		for _, kind := range kinds {
			lines = append(lines, fmt.Sprintf("registry %s %s\n", name, kind))
		}
	}
	for _, name := range FeedTypes() {
		lines = append(lines, fmt.Sprintf("feed %s\n", name))
	}
	slices.Sort(lines)
	golden(t, "testdata/types.txt", strings.Join(lines, ""))
}
