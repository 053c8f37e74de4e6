package health

import (
	"errors"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// ErrPaused is why a call was not made.
var ErrPaused = errors.New("the node has paused its calls")

// Hangs is the reason for a source that keeps calls waiting. Members compare its text with what
// their peers announce.
var Hangs = fault.Reason{Cause: fault.Timeout, Text: "it does not answer"}

// IsNameError reports whether a failure concerns one name alone, because the
// source itself answered.
func IsNameError(err *registry.UpstreamError) bool {
	if err.NameOnly {
		return true
	}
	if err.Harmless || err.Timeout || err.Status == 0 {
		return false
	}
	return fault.IsNameStatus(err.Status)
}

// NoAnswer reports whether an error says that a server was not reached, or that
// the registry which names the server is down.
func NoAnswer(err *registry.UpstreamError) bool {
	_, network := errors.AsType[net.Error](err)
	_, unnamed := errors.AsType[*registry.LookupError](err)
	connectionFailed := network || err.Timeout || errors.Is(err, io.EOF)
	return connectionFailed || isGatewayError(err.Status) || unnamed
}

func isGatewayError(status int) bool {
	return status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout
}

// ReasonOf returns an error for a place that names the source already.
func ReasonOf(err *registry.UpstreamError) fault.Reason {
	text := strings.TrimPrefix(err.Error(), "registry "+err.Registry+": ")
	if err.Status < http.StatusBadRequest { // such a status explains nothing
		text = err.Err.Error()
	}
	return fault.Reason{Cause: fault.CauseOf(err), Text: Clip(text)}
}

// Clip makes a text fit for the status: one line of at most 300 characters, without secrets.
func Clip(text string) string {
	const longest = 300
	text, _, _ = strings.Cut(outbound.Plain(outbound.Redact(text)), "\n") // the lines that follow are an excerpt of the source
	if r := []rune(text); len(r) > longest {
		return string(r[:longest]) + "…"
	}
	return text
}
