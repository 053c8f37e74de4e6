package server_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

const asParts, lastPart = "Content-Type: multipart/form-data; boundary=b", "--b--\r\n"

func part(content string, headers ...string) string {
	return "--b\r\n" + strings.Join(headers, "\r\n") + "\r\n\r\n" + content + "\r\n"
}

func field(name, value string, headers ...string) string {
	return part(value, append(headers, `content-disposition: form-data; name="`+name+`"`)...)
}

func file(content string, headers ...string) string {
	return part(content, append(headers, `Content-Disposition: form-data; name="file"; filename="a"`)...)
}

func TestFieldsAroundALongFileAreRestoredWithTheirLengths(t *testing.T) {
	s := storingDocuments(t)
	long := strings.Repeat("\x00http://localhost/a\r\n--bb", 1<<16)
	form := func(base string) string {
		return field("first", base+"/a", fmt.Sprint("Content-Length: ", len(base+"/a"))) + file(long) +
			field("json", `["`+strings.Repeat("x", 1<<20)+`", "`+base+`"]`) + field("last", base) + lastPart
	}
	sent, want := form("http://localhost"), form(s.origin.URL)
	if r := s.submit("PUT /docs/a", sent, asParts); s.at("/docs/a") != want || s.lastCall().ContentLength != int64(len(want)) {
		t.Errorf("with a length: %s, length %d", r, s.lastCall().ContentLength)
	}
	if r := s.putInChunks("/docs/b", sent, asParts); s.at("/docs/b") != want {
		t.Errorf("in chunks: %s", r)
	}
	if r := s.submit("PUT /docs/c", sent, asParts, "Content-Md5: x"); r.StatusCode != http.StatusUnprocessableEntity || s.at("/docs/c") != "" {
		t.Errorf("with a digest: %s", r)
	}
}

func TestAnUploadThatTheDiskCannotHoldKeepsItsLength(t *testing.T) {
	s := storingDocuments(t, func(c *config) { c.disk = 16 << 20 })
	long := file(strings.Repeat("x", int(s.cache.Bodies().Largest(false))+2<<20))
	plain := long + field("url", "https://other.example") + lastPart
	if r := s.submit("PUT /docs/a", plain, asParts, "Content-Md5: x"); s.at("/docs/a") != plain || s.lastCall().ContentLength != int64(len(plain)) {
		t.Errorf("without a link: %s, length %d", r, s.lastCall().ContentLength)
	}
	if r := s.submit("PUT /docs/b", field("url", "http://localhost")+plain, asParts); s.at("/docs/b") != field("url", s.origin.URL)+plain {
		t.Errorf("with an early link: %s", r)
	}
	if r := s.submit("PUT /docs/c", long+field("url", "http://localhost")+lastPart, asParts); r.StatusCode != http.StatusRequestEntityTooLarge || s.at("/docs/c") != "" {
		t.Errorf("with a late link: %s", r)
	}
}

func TestAFileInChunksFlowsToTheOrigin(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		must(0, http.NewResponseController(w).EnableFullDuplex())
		begun := make([]byte, len("begun"))
		must(io.ReadFull(must(must(r.MultipartReader()).NextPart()), begun))
		w.Header().Set("X-Got", string(begun))
		w.(http.Flusher).Flush()
		_, _ = io.Copy(io.Discard, r.Body)
	}, func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "*", ReplaceLinks: true}} })
	chunk := file("begun")
	c := n.dial().send(head("POST /a", asParts, "Transfer-Encoding: chunked") + fmt.Sprintf("%x\r\n%s\r\n", len(chunk), chunk))
	defer c.Close()
	if got := c.begin("POST").Header.Get("X-Got"); got != "begun" {
		t.Errorf("the origin has read %q", got)
	}
}
