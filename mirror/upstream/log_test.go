package upstream_test

import (
	"io"
	"log"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror/upstream"
)

func TestTheExcessOfAResponseIsNotLogged(t *testing.T) {
	var logged testkit.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(upstream.LibraryLog{To: &logged})
	r := newRig(t, nil)
	r.handle(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\nhunter2")
		io.Copy(io.Discard, conn)
	})
	r.send("POST", "/a", "", "") // net/http keeps the connections of writes
	testkit.Until(t, "net/http complains", func() bool { return logged.String() != "" })
	if text := logged.String(); strings.Contains(text, "hunter2") {
		t.Errorf("the log has %q", text)
	}
}
