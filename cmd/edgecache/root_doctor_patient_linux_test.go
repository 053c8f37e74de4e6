package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestDoctorAdvisesNobodyToEndAFrozenNode(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	config, _ := withPorts(t, portsFile+oneFile)
	node := startProcess(t, "--config", config)
	testkit.Pause(t, node.Pid())
	_, found := diagnose(t, config)
	expectFinding(t, found, "node", true, "frozen or overloaded", "ask again")
	if text := fmt.Sprint(found); strings.Contains(text, "end that process") {
		t.Error(text)
	}
}

func TestDoctorKnowsTheNodeAfterAnEditOfItsAdminPort(t *testing.T) {
	t.Parallel()
	config, ports := withPorts(t, portsFile+oneFile)
	startProcess(t, "--config", config)
	testkit.WriteFile(t, config, strings.Replace(string(contentOf(t, config)), "127.0.0.1:"+ports["ADMIN"], "127.0.0.1:"+ports["OTHER"], 1))
	_, found := diagnose(t, config)
	expectFinding(t, found, "node", false, "does not answer at admin.listen", "if admin.listen or admin.tls was edited")
	if text := fmt.Sprint(found); strings.Contains(text, "end that process") || strings.Contains(text, "is in use by") {
		t.Error(text)
	}
}
