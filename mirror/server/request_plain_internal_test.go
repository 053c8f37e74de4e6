package server

import (
	"bufio"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

const plainHead = "GET /a?b HTTP/1.1\r\nhost: a\r\nuSER-agent:  a long \xc3\xa4 value \r\nA:\r\n\r\nGET"

// readsPlainly reports whether readPlain takes a text, and fails if readAny then reads anything else.
func readsPlainly(t *testing.T, text string) bool {
	t.Helper()
	buffered := func() *bufio.Reader {
		in := bufio.NewReaderSize(strings.NewReader(text), len(text))
		_, _ = in.Peek(len(text))
		return in
	}
	var got, want request
	ours, theirs := buffered(), buffered()
	if !got.readPlain(ours) {
		if left, _ := ours.Peek(len(text)); string(left) != text {
			t.Errorf("%q is left as %q", text, left)
		}
		return false
	}
	err := want.readAny(theirs, func() {})
	facts := func(r *request, in *bufio.Reader) [6]any {
		return [...]any{r.method, r.target, r.length, r.size, r.old, in.Buffered()}
	}
	same := func(a, b mirror.Field) bool { return a.Equal(b) && a.Spelling == b.Spelling }
	if err != nil || facts(&got, ours) != facts(&want, theirs) || !slices.EqualFunc(got.fields, want.fields, same) {
		t.Errorf("%q: %v %v, want %v %v, %v", text, facts(&got, ours), got.fields, facts(&want, theirs), want.fields, err)
	}
	return true
}

func TestAPlainHeadIsReadLikeAnyOtherWhateverByteChanges(t *testing.T) {
	if !readsPlainly(t, plainHead) {
		t.Error("the head is not plain")
	}
	for at := range len(plainHead) {
		readsPlainly(t, plainHead[:at])
		readsPlainly(t, plainHead[:at]+plainHead[at+1:])
		for c := range 256 {
			readsPlainly(t, plainHead[:at]+string([]byte{byte(c)})+plainHead[at+1:])
		}
	}
}

func FuzzPlainRequest(f *testing.F) {
	for _, line := range []string{"A:", "Host: b", "content-length: 1", "transfer-encoding: chunked", "trailer: host", " folded",
		"Authorization: a\r\nauthorization: b", "Connection: close", "Cookie: a\r\nCookie: b"} {
		f.Add(strings.Replace(plainHead, "A:", line, 1))
	}
	f.Fuzz(func(t *testing.T, text string) { readsPlainly(t, text) })
}

func TestARequestKnowsHowItsHeadersWereSpelled(t *testing.T) {
	for _, method := range []string{"GET", "DELETE"} {
		var r request
		in := bufio.NewReader(strings.NewReader(method + " / HTTP/1.1\r\nhost: a\r\nSec-WebSocket-Key: b\r\nDNT: 1\r\n\r\n"))
		if err := r.read(in, func() {}); err != nil {
			t.Fatal(err)
		}
		var names []byte
		for _, f := range r.fields.Clone() {
			names = append(f.AppendName(append(names, f.Name+"="...)), ' ')
		}
		if want := "Host=host Sec-Websocket-Key=Sec-WebSocket-Key Dnt=DNT "; string(names) != want {
			t.Errorf("%s: %s, want %s", method, names, want)
		}
	}
}
