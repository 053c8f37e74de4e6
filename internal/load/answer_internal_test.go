package load

import (
	"strings"
	"testing"
)

const hit = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\nCache-Status: edgecache; hit; ttl=-16; detail=\"stale-if-error, disk\"\r\nAge: 45\r\n\r\nhello"

func TestAnswersAreReadWhole(t *testing.T) {
	for _, tc := range []struct {
		name, text string
		status     int
		body       string
		closes     bool
	}{
		{"with a length", hit, 200, "hello", false},
		{"with chunks", "HTTP/1.1 200 OK\r\ntransfer-encoding: Chunked\r\n\r\n4;x=y\r\nhell\r\n1\r\no\r\n0\r\nTrailer: x\r\n\r\n", 200, "hello", false},
		{"without a body", "HTTP/1.1 304 Not Modified\r\nETag: x\r\n\r\n", 304, "", false},
		{"after an interim answer", "HTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\nHTTP/1.1 404 Not Found\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", 404, "", true},
		{"of HTTP/1.0", "HTTP/1.0 200 OK\r\nContent-Length: 1\r\n\r\nx", 200, "x", true},
		{"of HTTP/1.0 that keeps the connection", "HTTP/1.0 200 OK\r\nContent-Length: 1\r\nConnection: keep-alive\r\n\r\nx", 200, "x", false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			for size := 1; size <= len(tc.text); size++ {
				a, done := answer{}, false
				a.reset(true)
				for rest := tc.text; rest != ""; {
					if done {
						t.Fatalf("in pieces of %d: complete before %q", size, rest)
					}
					n := min(size, len(rest))
					var err error
					if done, err = a.feed([]byte(rest[:n])); err != nil {
						t.Fatalf("in pieces of %d: %v", size, err)
					}
					rest = rest[n:]
				}
				if !done || a.status != tc.status || string(a.body) != tc.body || a.closes != tc.closes {
					t.Fatalf("in pieces of %d: done %v, status %d, body %q, closes %v", size, done, a.status, a.body, a.closes)
				}
			}
		})
	}
}

func TestFreshnessIsReadFromHeaders(t *testing.T) {
	for value, want := range map[string]struct {
		stale, asked bool
		detail       string
	}{
		"edgecache; hit; ttl=119":                                  {},
		"edgecache; hit; ttl=-16; detail=\"stale-if-error, disk\"": {stale: true, detail: "stale-if-error, disk"},
		"edgecache; hit; ttl=5; detail=invalidated":                {stale: true, detail: "invalidated"},
		"edgecache; hit; ttl=5; detail=disk":                       {detail: "disk"},
		"edgecache; fwd=miss; fwd-status=200; stored":              {asked: true},
		"origin; fwd=miss, nginx; hit; ttl=3":                      {},
		"origin; fwd=miss; detail=x, nginx; hit":                   {},

		"edgecache-handler; fwd=bypass; detail=handler":                          {},
		"edgecache; hit; ttl=5, edgecache-handler; fwd=bypass; detail=chance":    {},
		"edgecache; fwd=stale; ttl=5, edgecache-handler; hit":                    {asked: true},
		"edgecache; hit; ttl=-1, edgecache-handler; hit, edgecache-handler; hit": {stale: true},
		"edgecache; hit; detail=unsynced, edgecache-handler; fwd=miss; stored":   {stale: true, detail: "unsynced"},
	} {
		var a answer
		a.reset(false)
		if _, err := a.feed([]byte("HTTP/1.1 200 OK\r\ncache-status: " + value + "\r\nContent-Length: 0\r\n\r\n")); err != nil {
			t.Fatal(err)
		}
		if a.stale != want.stale || a.asked != want.asked || string(a.detail) != want.detail {
			t.Errorf("%s: stale %v, asked %v, detail %q", value, a.stale, a.asked, a.detail)
		}
	}
}

func TestAnAnswerWithoutLengthEndsWithTheConnection(t *testing.T) {
	var a answer
	a.reset(true)
	if done, err := a.feed([]byte("HTTP/1.1 200 OK\r\n\r\nhello")); done || err != nil || !a.end() || string(a.body) != "hello" {
		t.Errorf("done %v, %v, end %v, body %q", done, err, a.end(), a.body)
	}
}

var badAnswers = []string{
	"SSH-2.0-OpenSSH\r\n\r\n", "HTTP/1.1 abc\r\n\r\n", "HTTP/1.1 200 OK\r\nno colon\r\n\r\n",
	"HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n",
	"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nxyz\r\n", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nabc\r\n",
	"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nab", "HTTP/1.1 200 OK\r\nX: " + strings.Repeat("x", maxHead),
}

func TestWhatIsNoAnswerIsAnError(t *testing.T) {
	for _, text := range badAnswers {
		var a answer
		a.reset(false)
		if done, err := a.feed([]byte(text)); err == nil {
			t.Errorf("%.60q: done %v without an error", text, done)
		}
	}
}

// FuzzAnswer checks that it does not matter in which pieces an answer arrives.
func FuzzAnswer(f *testing.F) {
	for _, text := range append(badAnswers, hit, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n") {
		f.Add([]byte(text), 7)
	}
	f.Fuzz(func(t *testing.T, text []byte, cut int) {
		cut = min(max(cut, 0), len(text))
		var whole, parts answer
		whole.reset(true)
		parts.reset(true)
		done, err := whole.feed(text)
		cutDone, cutErr := parts.feed(text[:cut])
		if cutErr == nil && cut < len(text) {
			if cutDone {
				cutDone, cutErr = false, errTooMuch
			} else {
				cutDone, cutErr = parts.feed(text[cut:])
			}
		}
		if len(text) < maxHead && (done != cutDone || (err == nil) != (cutErr == nil) || err == nil && string(whole.body) != string(parts.body)) {
			t.Errorf("whole: %v %v %q; cut at %d: %v %v %q", done, err, whole.body, cut, cutDone, cutErr, parts.body)
		}
	})
}
