package tools

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// These are the protocol versions that the client asks for. From the first on,
// a server needs no session. The second is the last one with sessions.
const (
	versionStateless = "2026-07-28"
	versionSession   = "2025-11-25"
)

const (
	typeEvents     = "text/event-stream"
	typeJSON       = "application/json"
	headerSession  = "Mcp-Session-Id"
	headerVersion  = "Mcp-Protocol-Version"
	headerMethod   = "Mcp-Method"
	errorBytes     = 4 << 10 // the most that is read of an error's body
	goodbyeTimeout = time.Second
)

// A talk is a conversation with one server.
type talk struct {
	http   *http.Client
	header http.Header // the credentials, and what the transport needs
	url    string      // where requests are sent
	remote remote
	listed bool // a registry names the server, and not the operator
	shares bool // readers may see the list even if the server calls it private
	way    way
	hello  hello
	may    *allowance
	limit  time.Duration // of the answer to a ping

	publicURL string // see Server.PublicURL

	meta    map[string]any // goes with each request since versionStateless; nil: the version is older
	session string         // "": the server has none
	stream  *events        // of the older SSE transport, on which all answers come; nil: each comes with its request
	body    io.Closer      // of stream
	last    *int           // the id of the last request; the talks of one session share it

	await   func(ctx context.Context, id string) (*message, error) // takes an answer from stream
	release []context.CancelFunc                                   // end the contexts of the talk
}

func (t *talk) nextID() string {
	*t.last++
	return strconv.Itoa(*t.last)
}

// A refusal is an HTTP status that is no success.
type refusal struct {
	status     int
	said       string
	retryAfter time.Duration
}

func (e *refusal) Error() string {
	text := "HTTP status " + strconv.Itoa(e.status)
	if e.said != "" {
		text += ": " + e.said
	}
	if e.status == http.StatusUnauthorized || e.status == http.StatusForbidden {
		text += "; token_file or headers of this server in servers give it credentials"
	}
	return text
}

// call sends a request and returns the result.
func (t *talk) call(ctx context.Context, method string, params map[string]any) (json.RawMessage, error) {
	id := t.nextID()
	res, err := t.send(ctx, method, id, params)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	m, err := t.answer(ctx, res, id)
	switch {
	case err != nil:
		return nil, err
	case m.Error != nil:
		return nil, m.Error
	case m.Result == nil, string(m.Result) == "null":
		return nil, fmt.Errorf("%s: neither a result nor an error came", method)
	}
	return m.Result, nil
}

// answer reads the answer to the request with this id. Neither its error nor a refusal in
// it repeats a credential.
func (t *talk) answer(ctx context.Context, res *http.Response, id string) (*message, error) {
	m, err := t.receive(ctx, res, id)
	if g, ok := errors.AsType[*garbled](err); ok {
		return nil, &garbled{g.err, t.withoutEcho(g.said)}
	}
	if err == nil && m.Error != nil {
		m.Error.Message = t.withoutEcho(m.Error.Message)
	}
	return m, err
}

func (t *talk) receive(ctx context.Context, res *http.Response, id string) (*message, error) {
	if t.stream != nil {
		drain(res.Body)
		return t.await(ctx, id)
	}
	switch media, _, _ := mime.ParseMediaType(res.Header.Get("Content-Type")); media {
	case typeEvents:
		return newEvents(res.Body, t.may).await(id)
	case typeJSON:
		data, err := t.may.readAll(res.Body)
		if err != nil {
			return nil, err
		}
		m, err := parseMessage(textfile.Decode(data))
		if err == nil && !m.answers(id) {
			err = errors.New("the answer belongs to another request")
		}
		return m, err
	default:
		return nil, fmt.Errorf("the answer is %q, and no MCP message; is the URL that of an MCP server?", excerpt(media))
	}
}

// notify sends a message that has no answer.
func (t *talk) notify(ctx context.Context, method string) error {
	res, err := t.send(ctx, method, "", nil)
	if err == nil {
		drain(res.Body)
		err = res.Body.Close()
	}
	return err
}

// send posts a message, which is a notification if it has no id. It returns an
// error unless the status is a success.
func (t *talk) send(ctx context.Context, method, id string, params map[string]any) (*http.Response, error) {
	m := map[string]any{"jsonrpc": "2.0", "method": method}
	if id != "" {
		m["id"] = json.RawMessage(id)
	}
	if t.meta != nil {
		if params == nil {
			params = map[string]any{}
		}
		params["_meta"] = t.meta
	}
	if params != nil {
		m["params"] = params
	}
	return t.post(ctx, method, m)
}

// pong answers a ping of the server.
func (t *talk) pong(ctx context.Context, id json.RawMessage) error {
	ctx, cancel := context.WithTimeout(ctx, t.limit)
	defer cancel()
	res, err := t.post(ctx, "", map[string]any{"jsonrpc": "2.0", "id": id, "result": struct{}{}})
	if err == nil {
		drain(res.Body)
		err = res.Body.Close()
	}
	return err
}

func (t *talk) post(ctx context.Context, method string, message map[string]any) (*http.Response, error) {
	body, err := json.Marshal(message)
	if err != nil {
		return nil, err
	}
	req, err := t.request(ctx, http.MethodPost, t.url, body)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", typeJSON)
	req.Header.Set("Accept", typeJSON+", "+typeEvents)
	if t.meta != nil {
		req.Header.Set(headerMethod, method)
	}
	return t.do(req)
}

func (t *talk) request(ctx context.Context, method, to string, body []byte) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, method, to, bytes.NewReader(body))
	if err != nil {
		return nil, errors.New("the URL is not understood")
	}
	req.Header = t.header.Clone()
	if t.session != "" {
		req.Header.Set(headerSession, t.session)
	}
	return req, nil
}

// do returns the answer if its status is a success.
func (t *talk) do(req *http.Request) (*http.Response, error) {
	outbound.Pace(req.Context())
	res, err := t.http.Do(req)
	if err != nil {
		// The client's error quotes the URL, which may contain secrets.
		if u, ok := errors.AsType[*url.Error](err); ok {
			err = u.Err
		}
		return nil, fmt.Errorf("%s: %w", allowlist.Of(req.URL), err)
	}
	if res.StatusCode/100 == 2 {
		return res, nil
	}
	defer res.Body.Close()
	said := saidBy([]byte(t.withoutEcho(string(drain(res.Body)))))
	return nil, &refusal{status: headers.Status(res), said: said, retryAfter: headers.Pause(res.Header, time.Now())}
}

// saidBy returns what the body of an error says.
func saidBy(body []byte) string {
	if m, err := parseMessage(body); err == nil && m.Error != nil {
		return excerpt(m.Error.Message)
	}
	return excerpt(string(body))
}

// drain reads the beginning of a body. If that is the whole body, the
// connection can be used again.
func drain(body io.Reader) []byte {
	data, _ := io.ReadAll(io.LimitReader(body, errorBytes)) // this is only an excerpt, so an error does not matter
	return data
}

// close ends the talk. It tells a server that keeps a session to forget it.
func (t *talk) close(ctx context.Context) {
	for _, cancel := range t.release {
		defer cancel()
	}
	if t.body != nil {
		_ = t.body.Close()
	}
	if t.session == "" || ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, goodbyeTimeout)
	defer cancel()
	req, err := t.request(ctx, http.MethodDelete, t.url, nil)
	if err != nil {
		return
	}
	if res, err := t.do(req); err == nil { // otherwise, the server forgets the session by itself
		drain(res.Body)
		_ = res.Body.Close()
	}
}
