//go:build !linux

package testkit

import "os/exec"

// endWithParent does nothing, because only Linux can tie a child to its parent.
func endWithParent(*exec.Cmd) {}

// holdForks does nothing, because package net may need that lock here.
func holdForks() (release func()) { return func() {} }

// hasEnded cannot tell here, so a wait for a program that has ended runs out.
func hasEnded(int) bool { return false }
