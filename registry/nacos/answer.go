package nacos

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// The codes of Nacos's answers that the source distinguishes.
const (
	codeSuccess      = 200
	codeStarting     = 300 // the server is not ready
	codeUnregistered = 301 // the server does not know this connection
	codeNoHandler    = 302 // the server does not know this request
	codeForbidden    = 403
)

// An answer is what every answer over gRPC begins with.
type answer struct {
	ResultCode int    `json:"resultCode"`
	ErrorCode  int    `json:"errorCode"`
	Message    string `json:"message"`
}

// A refusal is an answer of a server that did not do what it was asked to.
type refusal struct {
	code int
	said string
}

func (r *refusal) Error() string {
	return fmt.Sprintf("refused with code %d: %s", r.code, excerpt(r.said))
}

// outOfOrder reports whether the refusal is about the server, so that another one may
// do what it was asked.
func (r *refusal) outOfOrder() bool {
	return r.code == codeStarting || r.code == http.StatusTooManyRequests || r.code >= http.StatusBadGateway && r.code <= http.StatusGatewayTimeout
}

// readAnswer reads an answer into response. If the server refused, it returns a
// [refusal].
func readAnswer(p *rpc.Payload, response any) error {
	var a answer
	if err := json.Unmarshal(p.Body, &a); err != nil {
		return fmt.Errorf("%s is not JSON: %w", p.Kind, err)
	}
	if a.ResultCode != codeSuccess {
		return &refusal{code: a.ErrorCode, said: a.Message}
	}
	if response == nil {
		return nil
	}
	if err := json.Unmarshal(p.Body, response); err != nil {
		return fmt.Errorf("%s: %w", p.Kind, err)
	}
	return nil
}

// excerpt returns the beginning of a server's text as one line.
func excerpt(said string) string {
	const most = 200
	runes := []rune(said)
	if len(runes) > most {
		runes = append(runes[:most], '…')
	}
	for i, r := range runes {
		if r < ' ' {
			runes[i] = ' '
		}
	}
	if len(runes) == 0 {
		return "no explanation"
	}
	return string(runes)
}
