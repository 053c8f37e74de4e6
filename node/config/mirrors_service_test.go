package config_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/node/config"
)

func TestTheServiceOfAnOriginNeedsARegistry(t *testing.T) {
	const registries = "registries=[{name: consul, type: consul, services: [web*]}, {name: values, type: redis}]"
	for origin, want := range map[string]string{
		"service://web":                 "",
		"service://web?registry=consul": "",
		"service://web?registry=konsul": `there is no registry "konsul"; one of consul expected`,
		"service://web?registry=values": "values is of kind value",
		"service://web?registry=origin": "origin is of kind response",
		"service://api":                 `no registry is asked for the service "api"`,
	} {
		_, _, err := config.Source{Sets: []string{registries}, Origin: config.Origin{Address: origin}}.Load()
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", origin, err, want)
		}
	}
	_, _, err := config.Source{Origin: config.Origin{Address: "service://web"}}.Load()
	if err == nil || !strings.Contains(err.Error(), "no registry of services; add one, as in --set") {
		t.Errorf("without a registry: %v", err)
	}
}

func TestAListOfRegistriesLeavesTheMirrorOfTheFlags(t *testing.T) {
	const list, origin = "[{name: consul, type: consul}]", "registries.origin.strict=true"
	for _, s := range []config.Source{
		{Sets: []string{origin, "registries=" + list}},
		{Sets: []string{origin}, Environ: []string{"EDGECACHE_REGISTRIES=" + list}},
	} {
		s.Origin.Address = "service://web"
		if cfg, _, err := s.Load(); err != nil || len(cfg.Registries) != 2 || !cfg.Registries[1].Mirror().Strict {
			t.Errorf("%+v: %v", s, err)
		}
	}
}
