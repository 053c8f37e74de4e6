//go:build !linux

package e2e_test

import (
	"os/exec"
	"testing"
)

// startApart starts a browser. Only on Linux do other tests change the network.
func startApart(_ *testing.T, cmd *exec.Cmd, _ ...string) error { return cmd.Start() }
