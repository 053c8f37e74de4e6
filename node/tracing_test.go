package node

import (
	"net/url"
	"testing"

	"github.com/edgecache/edgecache/node/config"
)

func TestSpansGoBelowABaseURL(t *testing.T) {
	for endpoint, want := range map[string]string{
		"http://h:4318": "http://h:4318/v1/traces", "http://h:4318/": "http://h:4318/v1/traces",
		"https://h/otlp": "https://h/otlp/v1/traces", "https://h/otlp/": "https://h/otlp/v1/traces",
		"https://h/v1/traces": "https://h/v1/traces", "https://h/api/traces": "https://h/api/traces",
	} {
		u, err := url.Parse(endpoint)
		if err != nil {
			t.Fatal(err)
		}
		if got := tracesURL(u); got != want {
			t.Errorf("%s: %s, want %s", endpoint, got, want)
		}
	}
}

func TestWithoutAnEndpointThereIsNoTracing(t *testing.T) {
	tr, err := newTracing(config.TracingOptions{Sample: 1}, "edge-1", "devel", nil)
	if err != nil {
		t.Fatal(err)
	}
	if tr.trace != nil || tr.inject != nil {
		t.Error("trace or inject is set")
	}
	tr.close()
}
