package mirror_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestAnOriginStaysTheSameWhileEachChangeKeepsAServer(t *testing.T) {
	options := func(servers string) *mirror.Options {
		return new(mirror.Options{Addresses: strings.Fields(servers)}.WithDefaults())
	}
	for history, same := range map[string]bool{
		"a b|b": true, "a b|b a": true, "a b|b c|c d": true, "a|b": false, "a b|c d": false,
		"a b|c|b": true, "a b|b|c|b c": false, "a b|b|c|b": true, "a b|c|d|b": false,
	} {
		var l mirror.Lineage
		var now *mirror.Options
		for servers := range strings.SplitSeq(history, "|") {
			now = options(servers)
			l = l.Then(now)
		}
		now.Earlier = l.Earlier()
		rec := options("a").NewRecord("page#", 200, http.Header{}, nil, 0)
		if h := now.Head(now.Adopted(rec)); h.Status == 200 != same {
			t.Errorf("%s: %+v", history, h)
		}
	}
	var l mirror.Lineage
	for i := range 1000 {
		l = l.Then(options(fmt.Sprint(i, i+1)))
	}
	if len(l.Former) != 256 {
		t.Errorf("%d servers are remembered", len(l.Former))
	}
}
