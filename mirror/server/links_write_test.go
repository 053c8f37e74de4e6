package server_test

import (
	"bufio"
	"compress/gzip"
	"compress/zlib"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/base/gunzip"
	"github.com/edgecache/edgecache/mirror"
)

const (
	asJSON = "Content-Type: application/json"
	asForm = "Content-Type: application/x-www-form-urlencoded"
)

// A documentStore is an origin that keeps what is put, with its type.
type documentStore struct {
	*node
	documents sync.Map
}

func storingDocuments(t *testing.T, changes ...func(*config)) *documentStore {
	s := new(documentStore)
	s.node = start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			answers(s.at(r.URL.Path), "Content-Type: application/"+r.URL.RawQuery)(w, r)
		} else if body, err := io.ReadAll(r.Body); err == nil {
			s.documents.Store(r.URL.Path, string(body))
		}
	}, append([]func(*config){func(c *config) {
		c.mirror.Hosts, c.mirror.Rules = []string{"https://files.example"}, []mirror.Rule{{Path: "/docs/*", ReplaceLinks: true, OnlyJSON: true}}
	}}, changes...)...)
	return s
}

func (s *documentStore) at(path string) string {
	document, _ := s.documents.Load(path)
	text, _ := document.(string)
	return text
}

func (s *documentStore) putInChunks(path, body string, headers ...string) reply {
	c := s.dial()
	defer c.Close()
	return c.send(head("PUT "+path, append(headers, "Transfer-Encoding: chunked")...) + fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", len(body), body)).reply("PUT")
}

func gzipped(text string) string {
	var b strings.Builder
	z := must(gzip.NewWriterLevel(&b, gzip.NoCompression)) // so a long text stays long
	z.Name = "sent"
	must(io.WriteString(z, text))
	must(0, z.Close())
	return b.String()
}

func gunzipped(body string) string {
	return string(must(io.ReadAll(must(gzip.NewReader(strings.NewReader(body))))))
}

func TestAWriteOfAnyLengthGivesTheOriginItsOwnLinksBack(t *testing.T) {
	s := storingDocuments(t)
	for _, size := range []int{1, 1<<20 + 1<<17} {
		document := func(origin, files string) string {
			return fmt.Sprintf(`["%s/a", "%s", "%s/b", "http://localhost.example"]`, origin, strings.Repeat("x", size), files)
		}
		sent, want := document("http://localhost", "http://localhost/_hosts/files.example"), document(s.origin.URL, "https://files.example")
		if r := s.submit("PUT /docs/a", sent, asJSON); s.at("/docs/a") != want || s.lastCall().ContentLength != int64(len(want)) {
			t.Errorf("%d bytes with a length: %s, length %d", size, r, s.lastCall().ContentLength)
		}
		if r := s.putInChunks("/docs/b", sent, "Content-Type: application/merge-patch+JSON; charset=utf-8"); s.at("/docs/b") != want {
			t.Errorf("%d bytes in chunks: %s", size, r)
		}
		if r := s.submit("PUT /docs/c", gzipped(sent), asJSON, "Content-Encoding: gzip"); gunzipped(s.at("/docs/c")) != want || s.lastCall().ContentLength < 0 {
			t.Errorf("%d bytes with gzip: %s", size, r)
		}
		if r := s.putInChunks("/docs/d.json", gzipped(sent), "Content-Encoding: GZIP"); gunzipped(s.at("/docs/d.json")) != want {
			t.Errorf("%d bytes of a file with gzip in chunks: %s", size, r)
		}
	}
}

func TestAWriteOfAnyTypeGivesTheOriginItsOwnLinksBack(t *testing.T) {
	s := storingDocuments(t, func(c *config) {
		c.mirror.Rules = append(c.mirror.Rules, mirror.Rule{Path: "/pages/*", ReplaceLinks: true})
	})
	const object = `{"url": "BASE/a", "text": "see http://localhost/a"}`
	const feed = `<?xml version="1.0"?><feed><link href="BASE/a?b=1&amp;c=2" alt='BASE'/><id>
		BASE/a
	</id><uri><![CDATA[BASE]]></uri><title>http://localhost/a is down</title><p title="see http://localhost/a">see http://localhost/a</p></feed>`
	parts := "preamble\r\n" + field("url", "BASE/a") + field("text", "see http://localhost/a") + field("empty", "") + file("http://localhost/a") +
		file(`["http://localhost/a"]`, asJSON) + field("json", object) + field("xml", feed, "content-type: text/xml") +
		field("bytes", "http://localhost/a", "Content-Type: application/octet-stream") + field("summed", "http://localhost/a", "Content-MD5: x") +
		field("last", "git+BASE") + lastPart + "epilogue"
	for _, tc := range []struct{ path, header, body string }{
		{"/docs/a", asForm, object}, {"/docs/a", "Content-Type: text/plain", object}, {"/docs/a", "X-Type: none", "\n[" + object + "]"},
		{"/docs/a", "Content-Type: application/apply-patch+yaml", object}, {"/docs/a", "Content-Type: application/octet-stream", object},
		{"/docs/" + strings.Repeat("0f", 20), asForm, object},
		{"/docs/a", asForm, "a=BASE/a&b=ENCODED%2Fb&c=ENCODED&d=git%2BENCODED&json=%7B%22url%22%3A+%22ENCODED%2Fa%22%7D"},
		{"/docs/a", "Content-Type: application/atom+xml", feed}, {"/docs/a", "Content-Type: Text/XML; charset=latin1", "<a>\xfc<b>BASE</b></a>"}, {"/docs/a", asForm, feed},
		{"/docs/a", asParts, parts}, {"/docs/a.json", asParts, parts}, {"/docs/a", asParts, strings.ReplaceAll(parts, "\r\n", "\n")},
		{"/docs/a", "Content-Type: multipart/related; boundary=b", "--b\r\n" + asJSON + "\r\n\r\n" + object + "\r\n--b\r\n" + asJSON + "\r\n\r\n[\"http://localhost/a\"]\r\n--b--"},
		{"/docs/a", "Content-Type: text/uri-list", "BASE/a\r\nBASE/b"},
		{"/pages/a", "Content-Type: text/html", `<a href="BASE/a">see BASE/a</a>`}, {"/pages/a.yaml", asForm, "urls:\n- BASE/a\n"},
	} {
		with := func(base string) string {
			return strings.NewReplacer("BASE", base, "ENCODED", url.QueryEscape(base)).Replace(tc.body)
		}
		sent, want := with("http://localhost"), with(s.origin.URL)
		expect := func(how string, r reply, got string) {
			s.documents.Clear()
			if got != want {
				t.Errorf("%s, %s: %s; the origin has %s", tc.header, how, r, got)
			}
		}
		expect("with a length", s.submit("PUT "+tc.path, sent, tc.header), s.at(tc.path))
		expect("in chunks", s.putInChunks(tc.path, sent, tc.header), s.at(tc.path))
		expect("with gzip", s.submit("PUT "+tc.path, gzipped(sent), tc.header, "Content-Encoding: gzip"), gunzipped(s.at(tc.path)))
	}
	if s.submit("PUT /docs/a", `["http://localhost/_mirrors/api/a"]`, asJSON); s.at("/docs/a") != `["`+s.origin.URL+`/a"]` {
		t.Errorf("by the mirror's name: the origin has %s", s.at("/docs/a"))
	}
	if r := s.submit("PUT /docs/a", `["http://localhost/a"]`, asForm, "Signature: x"); r.StatusCode != http.StatusUnprocessableEntity {
		t.Errorf("with a signature: %s", r)
	}
}

func TestAWriteThatTheDiskCannotHoldIsRestoredInChunks(t *testing.T) {
	s := storingDocuments(t, func(c *config) { c.disk = 16 << 20 })
	text := strings.Repeat("x", int(s.cache.Bodies().Largest(false))+2<<20)
	sent := `["` + text + `", "http://localhost/a"]`
	if r := s.submit("PUT /docs/a", sent, asJSON); s.at("/docs/a") != `["`+text+`", "`+s.origin.URL+`/a"]` || s.lastCall().ContentLength >= 0 {
		t.Errorf("%s, length %d", r, s.lastCall().ContentLength)
	}
	if r := s.submit("PUT /docs/b", sent, asJSON, "Content-Md5: x"); r.StatusCode != http.StatusRequestEntityTooLarge || s.at("/docs/b") != "" {
		t.Errorf("with a digest: %s", r)
	}
}

func TestAWriteWhoseLinksCannotBeRestoredIsRefused(t *testing.T) {
	s := storingDocuments(t)
	const linked = `{"url": "http://localhost/a"}`
	var deflated strings.Builder
	z := zlib.NewWriter(&deflated)
	must(io.WriteString(z, linked))
	must(0, z.Close())
	for _, tc := range []struct {
		body, header string
		status       int
	}{
		{linked, "Content-Digest: sha-256=:x:", 422}, {linked, "X-Hub-Signature-256: x", 422}, {linked, "Content-Range: bytes 0-28/99", 422},
		{deflated.String(), "Content-Encoding: deflate", 422}, {"?", "Content-Encoding: br", 415},
		{gzipped(gzipped(linked)), "Content-Encoding: gzip, gzip", 415}, {linked, "Content-Encoding: gzip", 400},
		{strings.TrimSuffix(gzipped(linked), "\x00"), "Content-Encoding: gzip", 400},
	} {
		for _, r := range []reply{s.submit("PUT /docs/a", tc.body, asJSON, tc.header), s.putInChunks("/docs/a", tc.body, asJSON, tc.header)} {
			if r.StatusCode != tc.status || len(s.calls()) > 0 {
				t.Fatalf("%s: %s, and %d calls", tc.header, r, len(s.calls()))
			}
		}
	}
}

func TestOtherWritesKeepTheirBytes(t *testing.T) {
	s := storingDocuments(t)
	const linked = `["http://localhost/a"]`
	for _, tc := range [][]string{
		{"/other", linked, asJSON}, {"/docs/a", linked, "Content-Type: text/yaml", "Content-Encoding: br"},
		{"/docs/a", linked, "Content-Type: application/octet-stream", "Content-Md5: x"},
		{"/docs/a", "[source]\nregistry = \"http://localhost/a\"", asForm}, {"/docs/a", "registry=http://localhost/a\n", asForm},
		{"/docs/a", "text=see+http://localhost/a&title=http%3A%2F%2Flocalhost%2Fa+is+down&quote=see+%22http://localhost/a%22", asForm},
		{"/docs/a", "url: http://localhost/a", "Content-Type: text/yaml"}, {"/docs/a", "http://localhost/a", "Content-Type: text/plain"},
		{"/docs/a", `["http://localhost/_mirrors/other/a"]`, asJSON}, {"/docs/" + strings.Repeat("0f", 32), linked},
		{"/docs/a", linked, "Content-Type: application/vnd.oci.image.manifest.v1+json"},
		{"/docs/a", "<a>http://localhost/a</a>"}, {"/docs/a", "<a>http://localhost/a</a>", "Content-Type: image/svg+xml"},
		{"/docs/a", "<a>http://localhost/a</a>", "Content-Type: text/xml", "Content-Md5: x"},
		{"/docs/a", `<a><to>http://localhost/a</to>` + strings.Repeat("<b/>", 1<<15) + `<Signature xmlns="http://www.w3.org/2000/09/xmldsig#"/></a>`, "Content-Type: text/xml"},
		{"/docs/a", field("url", "http://localhost/a") + lastPart, "Content-Type: multipart/signed; boundary=b"},
		{"/docs/a", file("http://localhost/a") + lastPart, asParts, "Content-Md5: x"}, {"/docs/a", "--b\r\nno header\r\n\r\nhttp://localhost/a", asParts},
		{"/docs/a", `["a"]`, asJSON, "Content-Md5: x"}, {"/docs/a", gzipped(`["a"]`), asJSON, "Content-Encoding: gzip"},
		{"/docs/a", `{"comment": "see http://localhost/a", "title": "http://localhost/a is down"}`, asJSON, "Signature: x"},
	} {
		if r := s.submit("PUT "+tc[0], tc[1], tc[2:]...); s.at(tc[0]) != tc[1] || s.lastCall().ContentLength != int64(len(tc[1])) {
			t.Errorf("%q: %s; the origin has %q", tc, r, s.at(tc[0]))
		}
	}
}

func TestADocumentThatIsWrittenBackStaysAsItWas(t *testing.T) {
	for name, change := range map[string]func(*config){
		"plain":         func(*config) {},
		"another Host":  func(c *config) { c.mirror.Headers = map[string]string{"Host": "api.example"} },
		"preserve_host": func(c *config) { c.mirror.PreserveHost = true },
	} {
		s := storingDocuments(t, change)
		document := strings.ReplaceAll(`{"url": "ORIGIN/a", "proxy": "http://localhost/a", "self": "http://api.example/a", "file": "https://files.example/b",`+
			`"text": "ORIGIN/a has moved to http://localhost/a"}`, "ORIGIN", s.origin.URL)
		for _, format := range []string{"json", "yaml", "html"} {
			s.documents.Store("/docs/a", document)
			read := s.expect(200, "GET /docs/a?"+format).body
			if strings.Contains(read, `"url": "http://localhost/a"`) != (format == "json") {
				t.Errorf("%s, %s: the client reads %s", name, format, read)
			}
			if s.submit("PUT /docs/a", read, "Content-Type: application/"+format); s.at("/docs/a") != document {
				t.Errorf("%s, %s: the origin has %s", name, format, s.at("/docs/a"))
			}
		}
	}
}

func TestPackedStreamsOfJSONFlowInBothDirections(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		must(0, http.NewResponseController(w).EnableFullDuplex())
		line, err := bufio.NewReader(gunzip.NewReader(r.Body)).ReadString('\n')
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Content-Type", "application/x-ndjson")
		w.Header().Set("Content-Encoding", "gzip")
		z := gzip.NewWriter(w)
		fmt.Fprintf(z, "[%t, %s]\n", strings.Contains(line, r.Host), strings.TrimSpace(line))
		must(0, z.Flush())
		w.(http.Flusher).Flush()
		_, _ = io.Copy(io.Discard, r.Body)
	}, func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "*", ReplaceLinks: true}} })
	begin := func(chunk string) *client {
		request := head("POST /talk", "Content-Type: application/x-ndjson", "Content-Encoding: gzip", "Transfer-Encoding: chunked", withGzip)
		return n.dial().send(request + fmt.Sprintf("%x\r\n%s\r\n", len(chunk), chunk))
	}
	var first strings.Builder
	z := gzip.NewWriter(&first)
	must(io.WriteString(z, `"http://localhost/a"`+"\n"))
	must(0, z.Flush())
	c := begin(first.String())
	defer c.Close()
	got, err := bufio.NewReader(gunzip.NewReader(c.begin("POST").Body)).ReadString('\n')
	if got != `[true, "http://localhost/a"]`+"\n" {
		t.Errorf("the first line is %q, %v", got, err)
	}
	if r := begin("not packed at all").reply("POST"); r.StatusCode != http.StatusBadRequest {
		t.Errorf("without gzip: %s", r)
	}
}
