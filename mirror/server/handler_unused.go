package server

import "strings"

const notCached = "the node does not cache a result that the handler calls cacheable, because "

// notKeptTexts explain those words of [whyNotKept] that overrule a handler.
var notKeptTexts = map[string]string{
	"background": notCached + "the handler goes on after it",
	"chance":     notCached + "it depends on the clock or on random numbers",
	"cookie":     notCached + "it has Set-Cookie",
	"input":      notCached + "the handler has fetched a response that is not cached",
	"body":       notCached + "the handler has read the request's body",
	"stream":     notCached + "its body streams",
}

func (ch *chain) tellNotKept(k *call, why string) {
	if text := notKeptTexts[why]; text != "" {
		ch.tellUnused(k, text)
	}
}

// tellUnused leaves out the request's query, which may have secrets.
func (ch *chain) tellUnused(k *call, what string) {
	path, _, _ := strings.Cut(k.target, "?")
	ch.handler.Unused(path, what)
}
