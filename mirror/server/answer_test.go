package server_test

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strconv"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestHalfABodyNeverLooksWhole(t *testing.T) {
	cut := make(chan struct{}, 1)
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/length" {
			w.Header().Set("Content-Length", "8")
		}
		answers("half", "Cache-Control: private")(w, r)
		w.(http.Flusher).Flush()
		if <-cut; r.URL.Path != "/whole" {
			panic(http.ErrAbortHandler)
		}
	})
	for _, version := range []string{"1.1", "1.0"} {
		for _, target := range []string{"/length", "/chunks", "/whole"} {
			resp := n.dial().send("GET " + target + " HTTP/" + version + "\r\nHost: localhost\r\n\r\n").begin("GET")
			must(io.ReadFull(resp.Body, make([]byte, 4)))
			cut <- struct{}{}
			if rest, err := io.ReadAll(resp.Body); len(rest) > 0 || (err == nil) != (target == "/whole") {
				t.Errorf("%s in HTTP/%s: then %q, %v", target, version, rest, err)
			}
		}
	}
}

var bodySize = flag.Int64("body", 16<<20, "bytes that TestABodyPassesInConstantMemory sends in each direction")

type zeros struct{}

func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}

func TestABodyPassesInConstantMemory(t *testing.T) {
	testkit.WithoutRace(t)
	size := *bodySize
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if got, _ := io.Copy(io.Discard, r.Body); r.Method == http.MethodPut {
			fmt.Fprint(w, got)
			return
		}
		answers("", forAnHour, fmt.Sprint("Content-Length: ", size))(w, r)
		_, _ = io.CopyN(w, zeros{}, size)
	}, func(c *config) { c.mirror.MaxUpload = registry.Size(size) })
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	c := n.dial()
	down := must(io.Copy(io.Discard, c.send(head("GET /large")).begin("GET").Body))
	must(io.CopyN(c.send(head("PUT /large", fmt.Sprint("Content-Length: ", size))), zeros{}, size))
	up := must(strconv.ParseInt(c.reply("PUT").body, 10, 64))
	runtime.ReadMemStats(&after)
	allocated := after.TotalAlloc - before.TotalAlloc
	t.Logf("%d bytes in each direction: client, mirror and origin allocated %d bytes", size, allocated)
	if down != size || up != size || allocated > 2<<20 {
		t.Errorf("%d bytes down, %d up, %d allocated", down, up, allocated)
	}
}
