package http_test

import "testing"

func TestAConnectionEndsAfterEachSpellingOfClose(t *testing.T) {
	s := serve(t, newMemoryEngine(), nil)
	for _, options := range []string{"close", "Close", "TE, close"} {
		w := dial(t, s.Addr())
		w.send(t, "GET /healthz HTTP/1.1\r\nHost: localhost\r\nConnection: "+options+"\r\n\r\n")
		if r, err := w.read(); err != nil || r.header["connection"] != "close" || !w.closed() {
			t.Errorf("%s: %v %v, want an answer and then the end of the connection", options, r.header, err)
		}
	}
}
