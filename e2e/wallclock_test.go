package e2e_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// wallOffset is a file in the node's working directory. It says by how many
// seconds the node's wall clock is wrong from the start.
const wallOffset = "wall-offset"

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
	if text, err := os.ReadFile("` + wallOffset + `"); err == nil {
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

// buildJumping builds a node, once, whose wall clock can be made to jump. The
// machine's clock stays as it is.
var buildJumping = sync.OnceValues(func() (string, error) {
	path := program + "-jumping"
	added, err := filepath.Abs("../cmd/edgecache/jumps")
	if err != nil {
		return "", err
	}
	overlay, err := json.Marshal(object{"Replace": map[string]string{added + ".go": path + ".go", added + ".s": path + ".s"}})
	if err != nil {
		return "", err
	}
	for ending, text := range map[string]string{".go": jumps, ".s": tellers[runtime.GOARCH], ".json": string(overlay)} {
		if err := os.WriteFile(path+ending, []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	return path, testkit.BuildNode(path, "-overlay", path+".json", "-ldflags=-s -w -checklinkname=0")
})

// jumping returns the path of a node whose wall clock can be made to jump.
func jumping(t *testing.T) string {
	t.Helper()
	testkit.WithoutRace(t) // this node never has the detector
	if runtime.GOOS != "linux" || tellers[runtime.GOARCH] == "" {
		t.Skip("the clock that jumps is written for Linux on amd64 and arm64")
	}
	path, err := buildJumping()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func TestJumpsOfTheWallClockChangeNoAge(t *testing.T) {
	t.Parallel()
	u := newUpstream(t)
	u.set("web", "web-1")
	path := filepath.Join(t.TempDir(), "edgecache.yaml")
	writeFile(t, path, loopback+`cache: {ttl: 10m, stale_if_error: 30m, negative_ttl: 5m, refresh_ahead: 0%}
registries: [{name: catalog, type: httpjson, address: "`+u.URL+`", path: "/s/{name}"}]
`)
	n := startAt(t, jumping(t), path)
	wall := func() time.Time {
		a := n.get("/healthz")
		at, err := http.ParseTime(a.header.Get("Date"))
		if err != nil {
			t.Fatalf("Date: %v", err)
		}
		return at
	}
	started := time.Now()
	before := n.get("/v1/services/web")
	if a := n.get("/v1/services/ghost"); before.status != 200 || a.status != 404 {
		t.Fatalf("%v, %v", before, a)
	}
	last := before.Index
	for jump, to := range []struct {
		signal syscall.Signal
		off    time.Duration
	}{{syscall.SIGUSR1, time.Hour}, {syscall.SIGUSR2, 0}, {syscall.SIGUSR2, -time.Hour}} {
		n.signal(to.signal)
		testkit.Eventually(t, "the clock jumped", func() error {
			if off := time.Until(wall()); off < to.off-time.Minute || off > to.off+time.Minute {
				return fmt.Errorf("it is off by %s, want %s", off, to.off)
			}
			return nil
		})
		calls := u.count("/s/web")
		a := n.get("/v1/services/web")
		if a.status != 200 || a.Stale || a.AgeMS < 0 || a.AgeMS > time.Since(started).Milliseconds() || u.count("/s/web") != calls {
			t.Errorf("at %s: %v after %s, with %d calls more", to.off, a, time.Since(started), u.count("/s/web")-calls)
		}
		if a.Index != last {
			t.Errorf("at %s the index went from %d to %d without a change", to.off, last, a.Index)
		}
		if a := n.get("/v1/services/ghost"); a.status != 404 || u.count("/s/ghost") != 1 {
			t.Errorf("at %s: %v after %d calls", to.off, a, u.count("/s/ghost"))
		}
		u.set("web", fmt.Sprintf("web-%d", jump+2))
		if a := n.ask(http.MethodPost, "/v1/refresh", `{"services":[{"name":"web"}]}`); a.status != 200 {
			t.Fatal(a)
		}
		if a = n.get("/v1/services/web"); a.Index <= last || a.Stale || a.AgeMS > time.Since(started).Milliseconds() {
			t.Errorf("at %s, after a change: %v, want an index above %d", to.off, a, last)
		}
		last = a.Index
	}
}
