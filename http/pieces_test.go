package http_test

import (
	"bufio"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// zones returns zones for n instances, with names so long that the service has
// 8 MB. That does not fit into the buffers of a socket.
func zones(n int) []string { return slices.Repeat([]string{strings.Repeat("z", 8<<20/n)}, n) }

// heap returns how many bytes of memory are in use.
func heap() int {
	runtime.GC()
	runtime.GC() // the second collection also frees what is in pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// A change answers all clients that wait for it at the same time, and they may
// read slowly. Then they must share the long answer.
func TestSlowReadersOfALongAnswerShareIt(t *testing.T) {
	const readers = 30
	for name, raw := range map[string]string{
		"lookup":            "GET /v1/services/big?wait=10m&index=INDEX HTTP/1.1",
		"filtered":          "GET /v1/services/big?filter=id+!=+%22big-1%22&wait=10m&index=INDEX HTTP/1.1",
		"watch":             "GET /v1/watch?service=big HTTP/1.1",
		"watch by HTTP/1.0": "GET /v1/watch?service=big HTTP/1.0",
	} {
		t.Run(name, func(t *testing.T) {
			e := newMemoryEngine()
			e.set("big", "a")
			s := serve(t, e, nil)
			raw = strings.Replace(raw, "INDEX", get(t, s.Addr(), "/v1/services/big").header["edgecache-index"], 1)
			var all []*wire
			for range readers {
				w := dial(t, s.Addr())
				w.readsLittle(t)
				w.send(t, raw+"\r\nHost: x\r\n\r\n")
				all = append(all, w)
			}
			testkit.Until(t, "all wait", func() bool { return s.Stats().Waiters == readers })
			before := heap()
			e.set("big", zones(1000)...)
			for _, w := range all {
				for line := ""; !strings.Contains(line, "zzz"); { // until the answer has begun
					part, err := w.r.ReadSlice(',')
					if err != nil && err != bufio.ErrBufferFull {
						t.Fatal(err)
					}
					line = string(part)
				}
			}
			if grown := heap() - before; grown > 32<<20 {
				t.Errorf("%d readers of one answer of 8 MB take %d MB", readers, grown>>20)
			}
		})
	}
}

func TestLongAnswersAreWhole(t *testing.T) {
	e := newMemoryEngine()
	e.set("big", zones(2000)...)
	s := serve(t, e, nil)
	for target, size := range map[string]int{
		"/v1/services/big":                8 << 20,
		"/v1/services/big?view=addresses": 2000 * len("10.0.0.1:80"),
	} {
		whole := get(t, s.Addr(), target)
		if whole.status != 200 || len(whole.body) < size {
			t.Errorf("%s: %d with %d bytes, want more than %d", target, whole.status, len(whole.body), size)
		}
		if head := ask(t, s.Addr(), "HEAD", target, ""); head.header["content-length"] != strconv.Itoa(len(whole.body)) {
			t.Errorf("HEAD %s: %v, want the length %d", target, head.header, len(whole.body))
		}
		old := dial(t, s.Addr())
		old.send(t, "GET "+target+" HTTP/1.0\r\n\r\n")
		if r, err := old.read(); err != nil || r.body != whole.body || !old.closed() {
			t.Errorf("%s by HTTP/1.0: %d bytes, %v", target, len(r.body), err)
		}
		if r := get(t, s.Addr(), target, "If-None-Match: "+whole.header["etag"]); r.status != 304 {
			t.Errorf("%s with its ETag: %d, want 304", target, r.status)
		}
	}
	if n := strings.Count(get(t, s.Addr(), "/v1/services/big?view=addresses").body, "\n"); n != 2000 {
		t.Errorf("%d addresses, want 2000", n)
	}
}
