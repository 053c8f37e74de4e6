package config

import (
	"slices"
	"strings"
	"testing"
)

func TestInTheImageAPortOnTheLoopbackGetsAWarning(t *testing.T) {
	image := []string{"EDGECACHE_DEFAULT_HTTP_LISTEN=:7400"}
	for want, s := range map[string]Source{
		"--listen: no published port reaches 127.0.0.1:7480 in a container; :7480 expected": {Environ: image, Origin: Origin{Address: "http://a"}},
		"registries.m.listen: no published port reaches localhost:8081":                     {Environ: image, Sets: []string{`registries=[{name: m, type: http, address: "http://a", listen: "localhost:8081"}]`}},
		"dns.listen: no published port":                                                     {Environ: image, Sets: []string{"dns.listen=127.0.0.1:7453"}},
	} {
		isIt := func(w string) bool { return strings.Contains(w, "no published port") }
		_, warnings, err := s.Load()
		if warnings = slices.DeleteFunc(warnings, func(w string) bool { return !isIt(w) }); err != nil || len(warnings) != 1 || !strings.HasPrefix(warnings[0], want) {
			t.Errorf("%q, %v; want %q", warnings, err, want)
		}
		s.Environ = nil
		if _, warnings, _ := s.Load(); slices.ContainsFunc(warnings, isIt) {
			t.Errorf("outside of the image: %q", warnings)
		}
	}
}
