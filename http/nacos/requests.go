package nacos

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// These are codes of Nacos.
const (
	codeSuccess      = 200
	codeFailure      = 500
	codeUnregistered = 301 // the client connects anew
	codeNoHandler    = 302
)

// A request is one type of request over gRPC.
type request struct {
	// answer is the type of the answer, also of a refusal. Clients take an
	// ErrorResponse for a fault of the connection. See [goSDK] for an exception.
	answer string
	scope  string
	serve  func(c *call, body []byte) (fields, error) // nil: Nacos answers
}

var requests = map[string]request{
	"ServiceQueryRequest":     {"QueryServiceResponse", access.Read, (*call).query},
	"ServiceListRequest":      {"ServiceListResponse", access.Read, (*call).list},
	"SubscribeServiceRequest": {"SubscribeServiceResponse", access.Read, (*call).subscribe},
	"QueryAgentCardRequest":   {"QueryAgentCardResponse", access.Read, (*call).agentCard},
	"QueryMcpServerRequest":   {"QueryMcpServerResponse", access.Read, (*call).mcpServer},

	"InstanceRequest":           {"InstanceResponse", access.Write, nil},
	"BatchInstanceRequest":      {"BatchInstanceResponse", access.Write, nil},
	"PersistentInstanceRequest": {"InstanceResponse", access.Write, nil},
	"ReleaseAgentCardRequest":   {"ReleaseAgentCardResponse", access.Write, nil},
	"AgentEndpointRequest":      {"AgentEndpointResponse", access.Write, nil},
	"BatchAgentEndpointRequest": {"AgentEndpointResponse", access.Write, nil},
	"ReleaseMcpServerRequest":   {"ReleaseMcpServerResponse", access.Write, nil},
	"McpServerEndpointRequest":  {"McpServerEndpointResponse", access.Write, nil},
	"QueryPromptRequest":        {"QueryPromptResponse", access.Read, nil},
	"ConfigQueryRequest":        {"ConfigQueryResponse", access.Read, nil},
	"ConfigBatchListenRequest":  {"ConfigChangeBatchListenResponse", access.Read, nil},
	"ConfigPublishRequest":      {"ConfigPublishResponse", access.Write, nil},
	"ConfigRemoveRequest":       {"ConfigRemoveResponse", access.Write, nil},
}

// answer answers one request over gRPC.
func (cl *client) answer(ctx context.Context, p *rpc.Payload) *rpc.Payload {
	s := cl.server
	r, known := requests[p.Kind]
	switch {
	case p.Kind == "ServerCheckRequest" && s.draining.Load():
		s.noteRefusal(cl.from)
		return s.failure("ErrorResponse", refuse(http.StatusServiceUnavailable, "this node is stopping"))
	case p.Kind == "ServerCheckRequest":
		return success("ServerCheckResponse", fields{"connectionId": cl.id, "supportAbilityNegotiation": true})
	case cl.setup.Load() == nil:
		return s.failure("ErrorResponse", refuse(codeUnregistered, "the connection is unregistered; a ConnectionSetupRequest on the stream expected"))
	case p.Kind == "HealthCheckRequest" && cl.leaving.Load():
		return s.failure("ErrorResponse", refuse(http.StatusServiceUnavailable, "Nacos does not know this connection; connect anew"))
	case p.Kind == "HealthCheckRequest":
		cl.goSDK.checksHealth()
		return success("HealthCheckResponse", fields{})
	case !known:
		s.control.Traffic().Count(&traffic.Request{Outcome: traffic.Refused})
		return s.failure("ErrorResponse", refuse(codeNoHandler, "%.100s is not served; send it to Nacos itself", p.Kind))
	}
	ctx, t := withTally(ctx)
	repeated := cl.isGo() && cl.goSDK.repeats(p)
	a, err := cl.serve(ctx, r, p)
	if err == nil {
		s.count(ctx, t, codeSuccess)
		return a
	}
	code, message := s.explain(err)
	s.count(ctx, t, code)
	if cl.isGo() && cl.goSDK.needsError(p.Kind, code, repeated && err != errUnanswered) {
		return failed("ErrorResponse", code, message)
	}
	return failed(r.answer, code, message)
}

func (cl *client) serve(ctx context.Context, r request, p *rpc.Payload) (_ *rpc.Payload, err error) {
	defer cl.server.guard(&err)
	asks, secret := access.Request{From: cl.from, Scope: r.scope, Headers: map[string]string{}}, ""
	for name, value := range p.Headers {
		forFilters(asks.Headers, name, value)
		if strings.EqualFold(name, accessToken) {
			secret = value
		}
	}
	if r.scope == access.Write {
		asks.Writes = written(p)
	}
	c, err := cl.server.admit(ctx, asks, secret)
	if err != nil {
		return nil, err
	}
	if c.client = cl; r.serve == nil {
		a, err := c.pass(p, r.scope)
		if asks.Writes != "" {
			c.Audit(cl.server.statusOf(a, err))
		}
		return a, err
	}
	said, err := r.serve(c, p.Body)
	if c.leavesToNacos(err) {
		return c.pass(p, r.scope)
	}
	if err != nil {
		return nil, err
	}
	return success(r.answer, said), nil
}

// statusOf returns how a request has ended, as a status of HTTP.
func (s *Server) statusOf(a *rpc.Payload, err error) int {
	if err != nil {
		code, _ := s.explain(err)
		return httpStatus(code)
	}
	if code := codeOf(a); code != codeSuccess {
		return httpStatus(code)
	}
	return http.StatusOK
}

func success(kind string, f fields) *rpc.Payload {
	f["resultCode"], f["errorCode"], f["success"] = codeSuccess, 0, true
	return payload(kind, f)
}

func (s *Server) failure(kind string, err error) *rpc.Payload {
	code, message := s.explain(err)
	return failed(kind, code, message)
}

func failed(kind string, code int, message string) *rpc.Payload {
	return payload(kind, fields{"resultCode": codeFailure, "errorCode": code, "message": message, "success": false})
}

func payload(kind string, f fields) *rpc.Payload {
	body, err := json.Marshal(f)
	if err != nil { // a filter has rewritten a document into something that is not JSON
		return payload(kind, fields{"resultCode": codeFailure, "errorCode": codeFailure, "message": "edgecache: " + err.Error()})
	}
	return &rpc.Payload{Kind: kind, Body: body}
}
