package tools

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// A message is a JSON-RPC message that a server sends.
type message struct {
	ID     json.RawMessage `json:"id"`
	Method string          `json:"method"`
	Result json.RawMessage `json:"result"`
	Error  *rpcError       `json:"error"`
}

// An rpcError is the server's own refusal of a request.
type rpcError struct {
	Code    int             `json:"code"`
	Message string          `json:"message"`
	Data    json.RawMessage `json:"data"`
}

func (e *rpcError) Error() string {
	return fmt.Sprintf("the server refuses: %s (code %d)", excerpt(e.Message), e.Code)
}

// answers reports whether the message is the answer to the request with this
// id. A server that cannot read a request refuses it without its id.
func (m *message) answers(id string) bool {
	return m.Method == "" && (string(m.ID) == id || m.Error != nil && string(m.ID) == "null")
}

// parseMessage reads one JSON-RPC message.
func parseMessage(data []byte) (*message, error) {
	m := &message{}
	if err := json.Unmarshal(data, m); err != nil {
		return nil, &garbled{err, string(data[:min(len(data), errorBytes)])}
	}
	return m, nil
}

// A garbled is an answer that is no JSON-RPC message.
type garbled struct {
	err  error
	said string // its beginning
}

func (e *garbled) Error() string {
	return fmt.Sprintf("no JSON-RPC message: %v: %s", e.err, excerpt(e.said))
}
func (e *garbled) Unwrap() error { return e.err }

// A hello is what a server says of itself.
type hello struct {
	Name            string          `json:"name,omitempty"`
	Title           string          `json:"title,omitempty"`
	Description     string          `json:"description,omitempty"`
	Instructions    string          `json:"instructions,omitempty"`
	Version         string          `json:"version,omitempty"`
	ProtocolVersion string          `json:"protocolVersion,omitempty"`
	Transport       string          `json:"transport"`
	Capabilities    json.RawMessage `json:"capabilities,omitempty"`
	Private         bool            `json:"private,omitempty"` // the list is only for the credential of the node, and therefore left out

	tools     bool // the server has tools
	announces bool // the server announces changes of its list
}

// An introduction is the result of initialize or server/discover.
type introduction struct {
	ProtocolVersion   string          `json:"protocolVersion"`
	SupportedVersions []string        `json:"supportedVersions"`
	Capabilities      json.RawMessage `json:"capabilities"`
	ServerInfo        json.RawMessage `json:"serverInfo"`
	Instructions      any             `json:"instructions"`
	Meta              struct {
		ServerInfo json.RawMessage `json:"io.modelcontextprotocol/serverInfo"`
	} `json:"_meta"`
	CacheScope string `json:"cacheScope"`
}

// hello returns what the introduction says. An odd field costs itself alone,
// because the list of tools needs none of them.
func (in *introduction) hello() hello {
	h := hello{ProtocolVersion: in.ProtocolVersion, Capabilities: in.Capabilities, Private: in.CacheScope == scopePrivate}
	var caps struct {
		Tools *struct {
			ListChanged bool `json:"listChanged"`
		} `json:"tools"`
	}
	if err := json.Unmarshal(in.Capabilities, &caps); err != nil {
		h.tools = true // nobody can tell, so it is asked
	} else if caps.Tools != nil {
		h.tools, h.announces = true, caps.Tools.ListChanged
	}
	for _, raw := range []json.RawMessage{in.ServerInfo, in.Meta.ServerInfo} {
		var info struct{ Name, Title, Description, Version string }
		if json.Unmarshal(raw, &info) == nil {
			h.Name, h.Title, h.Description, h.Version = info.Name, info.Title, info.Description, info.Version
		}
	}
	h.Instructions, _ = in.Instructions.(string)
	return h
}

// scopePrivate is the cacheScope of what only callers with the same credentials may see.
// The official SDKs send it unless the author of a server says otherwise.
const scopePrivate = "private"

// A page is the result of tools/list.
type page struct {
	Tools      []json.RawMessage `json:"tools"`
	NextCursor *string           `json:"nextCursor"`
	ResultType string            `json:"resultType"`
	TTL        *float64          `json:"ttlMs"`
	CacheScope string            `json:"cacheScope"`
}

// parsePage reads a page of tools.
func parsePage(data []byte) (*page, error) {
	p := &page{}
	if err := json.Unmarshal(data, p); err != nil {
		return nil, fmt.Errorf("tools/list: %w", err)
	}
	if p.ResultType != "" && p.ResultType != "complete" {
		return nil, fmt.Errorf("tools/list: the result is of the type %q; complete expected", excerpt(p.ResultType))
	}
	return p, nil
}

// checkTool returns an error if nobody could use the tool.
func checkTool(raw json.RawMessage) error {
	var tool struct {
		Name string `json:"name"`
	}
	if err := json.Unmarshal(raw, &tool); err != nil {
		return err
	}
	if tool.Name == "" {
		return errors.New("name is missing")
	}
	return nil
}

// excerpt returns the beginning of a text as one printable line without secrets.
func excerpt(text string) string {
	const most = 120
	text = outbound.Redact(text[:min(len(text), errorBytes)])
	text = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text[:min(len(text), 4*most)], " "))
	runes := []rune(strings.Join(strings.Fields(text), " "))
	if len(runes) > most {
		return string(runes[:most]) + "…"
	}
	return string(runes)
}

// isBlank reports whether data has nothing but white space.
func isBlank(data []byte) bool { return len(bytes.TrimSpace(data)) == 0 }
