package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestAFeedMustBeAbleToSelectSomethingInItsRegistry(t *testing.T) {
	const topic, data = "feeds: [{name: f, type: nats, stream: S, %s}]", "  - {name: data, type: redis, purges: [{%s}]}"
	for _, c := range [][3]string{
		{topic, `registry: m`, "selects: url, prefix or tag expected"},
		{topic, `selects: url`, "only a mirror has URLs"},
		{topic, `selects: prefix, changes: "/{key}"`, "only a mirror has URLs"},
		{topic, `registry: m, selects: link`, "name, url, prefix or tag expected"},
		{topic, `registry: m, selects: tag`, ""},
		{data, `registry: data, changes: "/{key}"`, "purges[0].registry"},
		{data, `registry: m`, "purges[0].changes"},
		{data, `registry: m, changes: "user-{key}", selects: tag`, ""},
	} {
		_, _, err := parseMirror("", fmt.Sprintf(c[0], c[1]))
		if (err == nil) != (c[2] == "") || err != nil && !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s: got %v, want %q", c[1], err, c[2])
		}
	}
}

func TestFeedsWhosePlaceSomebodyElseMayMoveAreNamed(t *testing.T) {
	const (
		a       = "feeds: [{name: a, type: kafka, topic: t}"
		cluster = "\ngossip: {peer_listen: '127.0.0.1:7402'}"
	)
	for text, want := range map[string]string{
		a + "]":           "",
		a + "]" + cluster: "set a group that only this cluster uses",
		a + ", {name: b, type: kafka, topic: [t, u], group: edgecache-a}]": "feed a commits the same offsets",
		a + ", {name: b, type: kafka, topic: u, group: edgecache-a}]":      "",
		"feeds: [{name: a, type: kafka, topic: t, group: eu}]" + cluster:   "",
	} {
		cfg, _, err := Source{}.Parse([]byte(text))
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if got := strings.Join(cfg.feedWarnings(), "\n"); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
