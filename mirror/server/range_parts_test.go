package server_test

import (
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// partsOf returns the range, the type and the bytes of each part of an answer.
func partsOf(t *testing.T, r reply) (parts []string) {
	t.Helper()
	mediaType, parameters, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if r.StatusCode != 206 || mediaType != "multipart/byteranges" || len(r.Header["Content-Type"]) != 1 || r.err != nil {
		t.Fatalf("no parts: %s, %v", r, r.err)
	}
	body := multipart.NewReader(strings.NewReader(r.body), parameters["boundary"])
	for {
		p, err := body.NextPart()
		if err == io.EOF {
			return parts
		}
		if err != nil {
			t.Fatal(err)
		}
		parts = append(parts, fmt.Sprintf("%s %s %x", p.Header.Get("Content-Range"), p.Header.Get("Content-Type"), must(io.ReadAll(p))))
	}
}

func TestSeveralRangesGetThePartsThatTheOriginGives(t *testing.T) {
	for name, change := range map[string]func(*config){"plain": func(*config) {}, "a handler": cacheable(addsHeader).on("api")} {
		for _, size := range []int{100, 100_000, largeSize} {
			body := noise(1, size)
			n := startHTTP2(t, func(w http.ResponseWriter, r *http.Request) {
				answers("", "Cache-Control: "+r.URL.RawQuery, "Content-Type: a/b", `Etag: "1"`)(headersOnly{w}, r)
				http.ServeContent(w, r, "", time.Time{}, strings.NewReader(body))
			}, withDisk, change)
			want := []string{
				fmt.Sprintf("bytes %d-%d/%d a/b %x", size-3, size-1, size, body[size-3:]),
				fmt.Sprintf("bytes 0-1/%d a/b %x", size, body[:2]),
				fmt.Sprintf("bytes 50-59/%d a/b %x", size, body[50:60]),
			}
			expect := func(c *http.ClientConn, request string) {
				t.Helper()
				for ranges, want := range map[string][]string{"-3, 0-1,99999999-,50-59": want, "0-1,50-59": want[1:]} {
					if got := partsOf(t, n.askOn(c, request, nil, "Range: bytes="+ranges)); !slices.Equal(got, want) {
						t.Errorf("%s, %d bytes, %s, %s: %q", name, size, request, ranges, got)
					}
				}
			}
			expect(n.two, "GET /cold?max-age=3600")
			expect(n.two, "GET /a?private")
			n.askOn(n.two, "GET /a?max-age=3600", nil)
			calls := len(n.calls())
			expect(n.two, "GET /a?max-age=3600")
			expect(n.connect(false), "GET /a?max-age=3600")
			if len(n.calls()) != calls {
				t.Errorf("%s, %d bytes: the ranges of a stored body have cost %d calls", name, size, len(n.calls())-calls)
			}
		}
	}
}

func TestAListOfRangesCannotMultiplyABody(t *testing.T) {
	body := noise(1, 5000)
	n := start(t, answers(body, forAnHour))
	n.expect(200, "GET /a")
	for _, ranges := range []string{"0-,0-", "0-2999,2000-", strings.Repeat("0-0,", 1025), "0-1,x", ","} {
		if r := n.expect(200, "GET /a", "Range: bytes="+ranges); r.body != body {
			t.Errorf("%.20s: %s", ranges, r)
		}
	}
	if got := partsOf(t, n.ask("GET /a", "Range: bytes="+strings.Repeat("0-0,", 1024))); len(got) != 1024 {
		t.Errorf("%d parts", len(got))
	}
}
