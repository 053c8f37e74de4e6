package main

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// refuseInChildren makes a system call fail in the processes that the calling test starts, as a
// unit's SystemCallFilter does. The filter is that of the test's thread, which ends with the test.
func refuseInChildren(t *testing.T, call uint32) {
	runtime.LockOSThread()
	steps := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: call, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(steps)), Filter: &steps[0]}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	if _, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program))); errno != 0 {
		t.Skipf("this system has no seccomp: %v", errno)
	}
}

const oneMirror = `registries: [{name: api, type: http, address: "http://127.0.0.1:GOSSIP", listen: "127.0.0.1:OTHER"}]` + "\n"

func TestDoctorTellsOfTheRunningNodesFilterOfSystemCalls(t *testing.T) {
	t.Parallel()
	config, _ := withPorts(t, portsFile+oneMirror)
	if _, found := diagnose(t, config); strings.Contains(fmt.Sprint(found), "sendfile is off") {
		t.Skipf("%s allows no sendfile", os.TempDir())
	} else if !strings.Contains(fmt.Sprint(found), "socket poller, sendfile") && !strings.Contains(fmt.Sprint(found), "scratch file is off") {
		t.Errorf("before the start, doctor does not name what is on:\n%+v", found)
	}
	// This goroutine gets the filter, and the one that runs doctor does not.
	ask, told := make(chan struct{}), make(chan struct{})
	defer close(ask)
	go func() {
		defer close(told)
		if _, asked := <-ask; asked {
			_, found := diagnose(t, config)
			expectFinding(t, found, "fast paths", false, "sendfile is off: a mirror's hits of 16 KiB or more are copied, which takes more CPU time (mincore is refused", "SystemCallFilter")
		}
	}()
	refuseInChildren(t, unix.SYS_MINCORE)
	startProcess(t, "--config", config)
	ask <- struct{}{}
	<-told
}

func TestDoctorTriesTheFastPathsBeforeTheFirstStart(t *testing.T) {
	t.Parallel()
	config, _ := withPorts(t, strings.Replace(portsFile, "drain: 0s", "drain: 0s, standard_sockets: true", 1)+oneFile)
	refuseInChildren(t, unix.SYS_PREADV2)
	refuseInChildren(t, unix.SYS_IO_SETUP)
	code, found := diagnose(t, config, "env", "GOMAXPROCS=1")
	expectFinding(t, found, "fast paths", false, "socket poller is off: http.standard_sockets", "remove that key")
	expectFinding(t, found, "fast paths", false, "scratch file is off", "preadv2")
	expectFinding(t, found, "fast paths", false, "background fsync is off", "@aio")
	if code != 0 || strings.Contains(fmt.Sprint(found), "sendfile") {
		t.Errorf("a node without mirrors needs no sendfile, and works; doctor = %d\n%+v", code, found)
	}
}
