package main

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
)

func TestDoctorAdvisesNobodyToEndAFrozenNode(t *testing.T) {
	t.Parallel()
	config, _ := withPorts(t, portsFile+oneFile)
	node := startProcess(t, "--config", config)
	if err := node.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer node.kill()
	_, found := diagnose(t, config)
	expectFinding(t, found, "node", true, "frozen or overloaded", "ask again")
	if text := fmt.Sprint(found); strings.Contains(text, "end that process") {
		t.Error(text)
	}
}
