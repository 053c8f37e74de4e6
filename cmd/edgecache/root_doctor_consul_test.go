package main

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/registry/consul/consultest"
)

func TestDoctorAdvisesHTTPSForManyServicesOfConsul(t *testing.T) {
	s := consultest.New("127.0.0.1:0")
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	defer s.Stop()
	for i := range 70 {
		s.Put(consultest.Instance{Name: fmt.Sprint("s", i), Port: 80})
	}
	config, _ := withPorts(t, portsFile+fmt.Sprintf("registries: [{name: c, type: consul, address: %q}]\n", s.URL()))
	_, found := diagnose(t, config)
	expectFinding(t, found, "registries", false, "more than 66 over plain HTTP", "use HTTPS: set registries.c.address")
}
