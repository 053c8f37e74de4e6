package a2a_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
)

func TestAgentsInAConfiguration(t *testing.T) {
	var o a2a.Options
	if err := strictyaml.Unmarshal([]byte("agents:\n  - https://Trip.example.com/a2a\n  - {name: hotel, url: http://10.0.0.1:8080}\n  - http://10.0.0.1:8081\ncatalogs: https://example.com\n"), &o); err != nil {
		t.Fatal(err)
	}
	listed(t, open(t, a2a.Options{Agents: o.Agents}), "10.0.0.1:8081", "hotel", "trip.example.com")
	if len(o.Catalogs) != 1 {
		t.Errorf("%q", o.Catalogs)
	}
	err := strictyaml.Unmarshal([]byte("agents: [{name: hotel, uri: http://10.0.0.1}]"), &o)
	if err == nil || !strings.Contains(err.Error(), "url") {
		t.Errorf("a mistyped key: %v", err)
	}
}

func TestMistakesInOptions(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(empty, []byte("none"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, o := range map[string]a2a.Options{
		"agents: missing": {},
		`agents[1]: the name "a.test" is taken by agents[0]`:       {Agents: []a2a.Agent{{URL: "http://a.test/x"}, {URL: "http://a.test/y"}}},
		"agents[0]: url: missing":                                  {Agents: []a2a.Agent{{Name: "a"}}},
		`agents[0]: "a.test": a URL like`:                          {Agents: []a2a.Agent{{URL: "a.test"}}},
		`agents[0]: "ftp://***@a.test": a URL like`:                {Agents: []a2a.Agent{{URL: "ftp://me:secret@a.test"}}},
		"agents[0]: not a URL":                                     {Agents: []a2a.Agent{{URL: "http://me:secret@a b"}}},
		`agents[0]: "http://a.test/?x=***": a URL without a query`: {Agents: []a2a.Agent{{URL: "http://a.test/?x=1"}}},
		"agents[0]: name has an empty segment":                     {Agents: []a2a.Agent{{Name: "a/", URL: "http://a.test"}}},
		`catalogs[0]: "http://a.test/#x": a URL without #`:         {Catalogs: registry.Strings{"http://a.test/#x"}},
		"allow[0]: ":                {Catalogs: registry.Strings{"http://a.test"}, Allow: registry.Strings{"10.0.0.0/8"}},
		"tls.ca: ":                  {Catalogs: registry.Strings{"http://a.test"}, TLS: a2a.TLS{CA: empty}},
		"tls.ca: open":              {Catalogs: registry.Strings{"http://a.test"}, TLS: a2a.TLS{CA: empty + "x"}},
		"poll: -1ns is negative":    {Catalogs: registry.Strings{"http://a.test"}, Poll: -1},
		"timeout: -1ns is negative": {Catalogs: registry.Strings{"http://a.test"}, Timeout: -1},
	} {
		if _, err := a2a.New(o); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
