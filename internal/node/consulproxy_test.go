package node

import (
	"strings"
	"testing"
)

func TestTheProxyNeedsOneConsul(t *testing.T) {
	const consul, file = "{name: one, type: consul}", "{name: files, type: file, path: /x.yaml}"
	for _, row := range []struct{ proxy, registries, want string }{
		{"off", "", ""}, {"off", consul, ""}, {"on", consul + ", " + file, ""}, {"one", consul + ", {name: two, type: consul}", ""},
		{"on", file, "consul.proxy: on: there is no registry of type consul"},
		{"on", consul + ", {name: two, type: consul}", "on: there are 2 registries of type consul; one of one, two expected"},
		{"nowhere", consul, `there is no registry "nowhere"; off, on, or the name of a registry of type consul expected`},
		{"files", consul + ", " + file, `"files" is of type file; a registry of type consul expected`},
		{"on", `{name: one, type: consul, address: "http://me:secret@127.0.0.1:8500"}`, "registry one has a user in its address"},
	} {
		text := "consul: {proxy: " + row.proxy + "}\nregistries: [" + row.registries + "]\n"
		_, _, err := Source{File: "test.yaml"}.Parse([]byte(text))
		switch {
		case row.want == "" && err != nil:
			t.Errorf("%s: %v", text, err)
		case row.want != "" && (err == nil || !strings.Contains(err.Error(), row.want) || strings.Contains(err.Error(), "secret")):
			t.Errorf("%s: got %v, want %s", text, err, row.want)
		}
	}
}

func TestFiltersAndTheProxyTogetherCauseAWarning(t *testing.T) {
	_, warnings := parse(t, "consul: {proxy: on}\nregistries: [{name: one, type: consul}]\nfilters: [{name: semver, plugin: ../../wasm-examples/semver/rust/semver.wasm}]\n", nil, nil)
	if len(warnings) != 1 || !strings.Contains(warnings[0], "filters do not see what Consul itself answers") {
		t.Errorf("got %q", warnings)
	}
}

// The client's token may not see all that it changes.
func TestTheProxyAsksForNamesWithTheRegistrysToken(t *testing.T) {
	cfg, _ := parse(t, "consul: {proxy: on}\nregistries: [{name: one, type: consul, token: the node's}]\n", nil, nil)
	u, err := newUpstream(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer u.Close()
	if token, err := u.Token(); token != "the node's" || err != nil {
		t.Errorf("got %q, %v", token, err)
	}
}
