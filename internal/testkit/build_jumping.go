package testkit

import (
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
)

// WallOffset is a file in the node's working directory. It says by how many
// seconds the node's wall clock is wrong from the start.
const WallOffset = "wall-offset"

// jumps is Go code that is added to the program. With it, SIGUSR1 puts the
// node's wall clock forward by an hour, and SIGUSR2 puts it back by an hour.
//
// When a program starts, Go's runtime looks up the kernel's function that tells
// the time. This code puts a function of its own in its place. The monotonic
// clock is not changed, as when somebody sets a real clock.
const jumps = `package main

import (
	"fmt"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	_ "unsafe"
)

//go:linkname vdsoClockgettimeSym runtime.vdsoClockgettimeSym
var vdsoClockgettimeSym uintptr

var jumped int64 // seconds

func teller() uintptr

func init() {
	if text, err := os.ReadFile("` + WallOffset + `"); err == nil {
		if _, err := fmt.Sscan(string(text), &jumped); err != nil {
			panic(err)
		}
	}
	vdsoClockgettimeSym = teller()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1, syscall.SIGUSR2)
	go func() {
		for s := range signals {
			if s == syscall.SIGUSR1 {
				atomic.AddInt64(&jumped, 3600)
			} else {
				atomic.AddInt64(&jumped, -3600)
			}
			fmt.Fprintln(os.Stderr, "the wall clock jumped")
		}
	}()
}
`

// tellers has, for each processor, a clock_gettime that adds jumped to the wall clock,
// which is the clock 0. It is in assembly, because the runtime calls it as a function of
// C, and the node is built without cgo.
var tellers = map[string]string{
	"amd64": `#include "textflag.h"

TEXT tell<>(SB), NOSPLIT|NOFRAME, $0
	MOVQ $228, AX // clock_gettime
	SYSCALL
	TESTL DI, DI
	JNE done
	MOVQ ·jumped(SB), CX
	ADDQ CX, (SI)
done:
	RET

TEXT ·teller(SB), NOSPLIT, $0-8
	LEAQ tell<>(SB), AX
	MOVQ AX, ret+0(FP)
	RET
`,
	"arm64": `#include "textflag.h"

TEXT tell<>(SB), NOSPLIT|NOFRAME, $0
	MOVD R0, R2
	MOVD $113, R8 // clock_gettime
	SVC
	CBNZW R2, done
	MOVD $·jumped(SB), R2
	MOVD (R2), R2
	MOVD (R1), R3
	ADD R2, R3
	MOVD R3, (R1)
done:
	RET

TEXT ·teller(SB), NOSPLIT, $0-8
	MOVD $tell<>(SB), R0
	MOVD R0, ret+0(FP)
	RET
`,
}

// CanJump reports whether the clock that jumps is written for this system.
func CanJump() bool { return runtime.GOOS == "linux" && tellers[runtime.GOARCH] != "" }

// BuildJumpingNode is [BuildNode] for a node whose wall clock can be made to jump, see
// [WallOffset]. The machine's clock stays as it is.
func BuildJumpingNode(path string) error {
	root, err := findRoot()
	if err != nil {
		return err
	}
	return buildJumping(root, path)
}

// BuildJumpingRelease is [BuildRelease] with the clock of [BuildJumpingNode].
func BuildJumpingRelease(commit string) (string, error) {
	return buildRelease(commit, "edgecache-jumping", buildJumping)
}

func buildJumping(source, path string) error {
	added := filepath.Join(source, "cmd", "edgecache", "jumps")
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{added + ".go": path + ".go", added + ".s": path + ".s"}})
	if err != nil {
		return err
	}
	for ending, text := range map[string]string{".go": jumps, ".s": tellers[runtime.GOARCH], ".json": string(overlay)} {
		if err := os.WriteFile(path+ending, []byte(text), 0o600); err != nil {
			return err
		}
	}
	return build(source, path, "-overlay", path+".json", "-ldflags=-s -w -checklinkname=0")
}
