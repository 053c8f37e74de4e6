package handler

import (
	"net/http"
	"net/url"
	"strconv"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/internal/calls"
)

var modes = map[string]web.Mode{"no-cache": web.ModeNoCache, "no-store": web.ModeNoStore}

// directCaching reads a line that says how a fetch is cached, and reports whether it is one. The mirror checks the values.
func (h *head) directCaching(key, value string) (known bool, err error) {
	var c web.Caching
	if h.caching != nil {
		c = *h.caching
	}
	text, escapeErr := url.PathUnescape(value)
	switch key {
	case "ttl":
		c.TTLs = value
	case "mode":
		if c.Mode = modes[value]; c.Mode == web.ModeDefault {
			return true, invalid(":mode: %.100q: no-cache or no-store expected", value)
		}
	case "post":
		c.Post = true
	case "key":
		c.Key, err = text, escapeErr
	case "tag":
		c.Tags, err = append(c.Tags, text), escapeErr
	case "purge":
		c.Purge, err = append(c.Purge, text), escapeErr
	case "binding":
		c.Binding, err = text, escapeErr
	case "cache":
		c.Cache, err = text, escapeErr
	case "status":
		c.Status, err = strconv.Atoi(value)
	case "stored":
		var name string
		if name, value, err = calls.Field(value); c.Header == nil {
			c.Header = http.Header{}
		}
		c.Header[name] = append(c.Header[name], value)
	default:
		return false, nil
	}
	if h.caching = new(c); err != nil || value == "" && key != "stored" && key != "post" {
		return true, invalid(":%s: %.100q is empty or malformed", key, value)
	}
	return true, nil
}

// responseHeader returns the lines of a header of the response. For the name "" it returns all, as one text.
func (f *fetch) responseHeader(name string) []string {
	asksStale := name == "" || name == web.HeaderStale
	stale := asksStale && f.response.Staleness != nil && f.response.Staleness.Stale()
	switch {
	case name == "" && stale:
		return []string{calls.Lines(f.response.Header) + web.HeaderStale + ": true\n"}
	case name == "":
		return []string{calls.Lines(f.response.Header)}
	case stale:
		return []string{"true"}
	}
	return f.response.Header[name]
}
