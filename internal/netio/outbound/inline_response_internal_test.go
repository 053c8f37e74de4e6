package outbound

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
)

// reading returns all that a parser makes of a text, of which so many bytes come first, and what it leaves for the next response.
func reading(parse func(*bufio.Reader, *http.Request) (*http.Response, error), method, text string, first int) string {
	in := bufio.NewReader(io.MultiReader(strings.NewReader(text[:first]), strings.NewReader(text[first:])))
	_, _ = in.Peek(1)
	r, err := parse(in, &http.Request{Method: method})
	if err != nil {
		return err.Error()
	}
	head := fmt.Sprintf("%s %d.%d %d %q %q, length %d, %q, close %t, no body %t", r.Proto, r.ProtoMajor, r.ProtoMinor,
		r.StatusCode, r.Status, r.Header, r.ContentLength, r.TransferEncoding, r.Close, r.Body == http.NoBody)
	for _, values := range r.Header { // a caller's changes must not reach the next response
		clear(values)
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return fmt.Sprintf("%s: %q is cut", head, body)
	}
	rest, _ := io.ReadAll(in)
	return fmt.Sprintf("%s: %q before %q", head, body, rest)
}

func compareParsers(t *testing.T, p *responseParser, text string, late int) {
	t.Helper()
	first := max(len(text)-late, 0)
	ours := func(in *bufio.Reader, req *http.Request) (*http.Response, error) {
		reply, err := p.read(in, req.Method)
		if err != nil {
			return nil, err
		}
		return reply.Response(), nil
	}
	for _, method := range []string{"GET", "HEAD"} {
		if got, want := reading(ours, method, text, first), reading(http.ReadResponse, method, text, first); got != want {
			t.Fatalf("%s, %q and then %q:\n got %s\nwant %s", method, text[:first], text[first:], got, want)
		}
	}
}

// randomResponse takes most parts from the usual ones, because a single odd part leaves the whole head to net/http.
func randomResponse(r *rand.Rand) string {
	pick := func(usual, odd string) string {
		if r.IntN(8) == 0 {
			usual = odd
		}
		choices := strings.Split(usual, "|")
		return choices[r.IntN(len(choices))]
	}
	text := pick("HTTP/1.1 ", "HTTP/1.0 |HTTP/1.1  |http/1.1 |\r\nHTTP/1.1 ") +
		pick("200 OK|200|204 |304 Not Modified|503 a b", "103 a|101|+20|0200|2000|200\ta|200 a\nA: b|200 a\r") + "\r\n"
	const framing = "Content-Length: 2|content-length:0|Content-Length:\t012 |Transfer-Encoding: chunked|transfer-encoding:chunked"
	lines := []string{pick(framing, "A: b|Content-Length: +2|Content-Length: -1|Content-Length:|Content-Length: 2, 2|Content-Length : 2|"+
		"Content-Length: 9223372036854775808|Transfer-Encoding: Chunked|Transfer-Encoding: gzip, chunked|Transfer-Encoding: identity")}
	for range r.IntN(4) {
		lines = append(lines, pick("A: b|a:|ETag: \"\xff:\" |Connection: keep-alive|Connection: close|Connection: a, Close|Cache-Control: private|Pragma: no-cache",
			framing+"| folded: a|\tb|A|: b|A: \x00|A: b\r|A: b\nC: d|A: b\n|Trailer: A|Trailer: Content-Length"))
	}
	r.Shuffle(len(lines), func(i, j int) { lines[i], lines[j] = lines[j], lines[i] })
	return text + strings.Join(lines, "\r\n") + pick("\r\n\r\n", "\n\n|\r\n\n|\n\r\n|\r\n") +
		pick("2\r\nab\r\n0\r\n|0\r\n|1;a=b\r\na\r\n0\r\n", "|a|2\r\nab|2\nab\n0\n|x\r\n") +
		pick("\r\n|A: b\r\n\r\n", "|\n|A\r\n\r\n|A: b\n\n|A: "+strings.Repeat("b", 4<<10)+"\r\n\r\n") + pick("|HTTP/1.1 200 OK\r\n\r\n", "\r\n")
}

func TestRandomResponsesAreFramedAsByNetHTTP(t *testing.T) {
	r, p := rand.New(rand.NewPCG(1, 1)), new(responseParser)
	for range 2000 {
		compareParsers(t, p, randomResponse(r), r.IntN(2)*r.IntN(40))
	}
}

func FuzzResponsesAreFramedAsByNetHTTP(f *testing.F) {
	r := rand.New(rand.NewPCG(2, 2))
	for late := range uint8(30) {
		f.Add(randomResponse(r), randomResponse(r), late)
	}
	f.Fuzz(func(t *testing.T, first, second string, late uint8) {
		p := new(responseParser)
		compareParsers(t, p, first, 0)
		compareParsers(t, p, second, int(late))
	})
}
