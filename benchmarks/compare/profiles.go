package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
)

// profiledReads are the requests of a real client to a mirror with the profile for such clients.
type profiledReads struct {
	profile, folder string
	headers         []string
	cookies         []string
	otherUser       string // a header with which the request must not get the stored response
	streams         int    // on each connection with HTTP/2 and TLS; 0: HTTP/1.1 without TLS

	nginxHTTP, nginxLocation string // directives in these blocks, which do the profile's job for these requests
}

// ignoredCookies is a regular expression for a list of cookies with which a peer may answer from its cache.
// It has no backslash, which Traffic Server would drop.
const ignoredCookies = `(?:(?:_ga|_ga_[0-9A-Z]+|_fbp|_gid)=[^;]*+(?:; )?)*+`

// browserHits have what Chrome sends when a visitor who is not logged in follows a link.
var browserHits = profiledReads{
	profile: "site", folder: sitePath,
	headers: []string{
		`sec-ch-ua: "Chromium";v="140", "Not=A?Brand";v="24", "Google Chrome";v="140"`,
		"sec-ch-ua-mobile: ?0",
		`sec-ch-ua-platform: "Linux"`,
		"Upgrade-Insecure-Requests: 1",
		"User-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36",
		"Accept: text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,image/apng,*/*;q=0.8,application/signed-exchange;v=b3;q=0.7",
		"Sec-Fetch-Site: same-origin",
		"Sec-Fetch-Mode: navigate",
		"Sec-Fetch-User: ?1",
		"Sec-Fetch-Dest: document",
		"Referer: https://www.example.com/",
		"Accept-Encoding: gzip, deflate, br, zstd",
		"Accept-Language: en-US,en;q=0.9",
		"Priority: u=0, i",
	},
	cookies: []string{"_ga=GA1.1.1234567890.1760000000", "_ga_ABCDE12345=GS2.1.s1760000000.o3.g1.t1760000300",
		"_fbp=fb.1.1760000000000.123456789012345678", "_gid=GA1.2.1234567890.17"},
	otherUser: "Cookie: _ga=1; session=1",
	nginxHTTP: `map $http_cookie $has_session { default 1; "~^` + ignoredCookies + `$" ""; }`,
	nginxLocation: `proxy_cache_key $http_host$request_uri;
		proxy_cache_bypass $has_session $http_authorization; proxy_no_cache $has_session $http_authorization;`,
}

// tokenHits have what Python's library requests sends to an API.
var tokenHits = profiledReads{
	profile: "api", folder: originPath,
	headers: []string{"User-Agent: python-requests/2.32.3", "Accept-Encoding: gzip, deflate", "Accept: application/json",
		"Connection: keep-alive", "Authorization: Bearer " + strings.Repeat("t", 40)},
	otherUser:     "Authorization: Bearer another",
	nginxLocation: "proxy_cache_key $request_uri|$http_authorization;",
}

func (p profiledReads) overHTTP2(streams int) profiledReads {
	p.streams = streams
	return p
}

// loggedIn adds the cookie of a session, with which each request passes the cache.
func (p profiledReads) loggedIn() profiledReads {
	p.cookies = append(slices.Clip(p.cookies), "session="+strings.Repeat("s", 32))
	return p
}

func (p profiledReads) contest() contest {
	j := profileJob{profile: p.profile, nginxHTTP: p.nginxHTTP, nginxLocation: p.nginxLocation, http2: p.streams > 0, enter: p.enter}
	c := contest{ours: j.startNode, peers: []starter{j.startNginx(nginxPlain)}, lasting: j.http2}
	if !j.http2 { // sendfile is of no use with TLS
		c.peers = append(c.peers, j.startNginx(nginxNopush))
	}
	return c
}

// lines returns the headers of a request. Over HTTP/2, a browser sends each cookie in a field of its own.
func (p profiledReads) lines() []string {
	lines, cookies := slices.Clone(p.headers), p.cookies
	if p.streams == 0 && cookies != nil {
		cookies = []string{strings.Join(cookies, "; ")}
	}
	for _, cookie := range cookies {
		lines = append(lines, "Cookie: "+cookie)
	}
	return lines
}

// enter gives a server its load, and lets it store the answer.
func (p profiledReads) enter(b *bench, e *entrant, address string, c certificate, o *quickOrigin) (*entrant, error) {
	e.watch = func() (verdict, error) { return workload{}.watchOrigin(o), nil }
	url := address + p.folder + crawlName(0)
	if p.streams == 0 {
		load := wrkLoad{url: "http://" + url, header: strings.Join(p.lines(), "\n")}
		e.load = func(round int) (generator, error) { return load.generator(b, round) }
		return e, p.check(load.url, c, o)
	}
	url = "https://" + url
	e.load = http2Hits{p.streams}.load(b, url, p.lines()...)
	if err := p.check(url, c, o); err != nil {
		return nil, err
	}
	return e, c.servesHTTP2(url, originBody(p.folder, crawlName(0)))
}

// check fails unless a server answers with the origin's bytes, and asks the origin again for another user.
func (p profiledReads) check(url string, c certificate, o *quickOrigin) error {
	client := c.client()
	defer client.CloseIdleConnections()
	p.streams = 0
	for _, lines := range [][]string{p.lines(), append(p.lines(), p.otherUser)} {
		before := o.calls.Load()
		switch body, err := getWithHeaders(client, url, lines); {
		case err != nil:
			return err
		case !bytes.Equal(body, originBody(p.folder, crawlName(0))):
			return fmt.Errorf("%s: other bytes than the origin's: %.200q", url, body)
		case o.calls.Load() == before:
			return fmt.Errorf("%s: a request with %q got the response of another user", url, p.otherUser)
		}
	}
	return nil
}

// getWithHeaders returns the body of any status. Of several lines with one name, the last counts.
func getWithHeaders(client *http.Client, url string, lines []string) ([]byte, error) {
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ": ")
		req.Header.Set(name, value)
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(resp.Body)
}
