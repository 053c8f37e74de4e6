package targets_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v2"
	"pgregory.net/rapid"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/registry/targets"
)

// prometheus reads target groups with the library and into the types that
// Prometheus uses: each group is its targets and its labels without empty ones.
func prometheus(text []byte) ([]string, error) {
	var groups []struct {
		Targets []string          `yaml:"targets"`
		Labels  map[string]string `yaml:"labels"`
	}
	if err := yaml.UnmarshalStrict(text, &groups); err != nil {
		return nil, err
	}
	var out []string
	for _, g := range groups {
		maps.DeleteFunc(g.Labels, func(_, value string) bool { return value == "" })
		out = append(out, line(g.Targets, g.Labels))
	}
	return out, nil
}

func ours(text []byte) ([]string, error) {
	doc, err := strictyaml.Parse(text, 1<<20)
	if err != nil {
		return nil, err
	}
	data, err := doc.JSON(1 << 20)
	if err != nil {
		return nil, err
	}
	groups, dataErrors, err := targets.Read(data)
	if err != nil || len(dataErrors) > 0 {
		return nil, fmt.Errorf("%v, data errors %v", err, dataErrors)
	}
	var out []string
	for _, g := range groups {
		if len(g.DataErrors) > 0 {
			return nil, fmt.Errorf("data errors %v", g.DataErrors)
		}
		var said []string
		for _, target := range g.Targets {
			said = append(said, target.Text)
		}
		out = append(out, line(said, g.Labels))
	}
	return out, nil
}

func line(said []string, labels map[string]string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%q", said)
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		fmt.Fprintf(&b, " %s=%q", name, labels[name])
	}
	return b.String()
}

func sameAsPrometheus(t interface {
	Helper()
	Fatalf(string, ...any)
}, text string) {
	t.Helper()
	want, err := prometheus([]byte(text))
	if err != nil {
		t.Fatalf("Prometheus does not read it: %v\n%s", err, text)
	}
	if got, err := ours([]byte(text)); err != nil || !slices.Equal(got, want) {
		t.Fatalf("%s\ngot  %v, %v\nwant %v", text, strings.Join(got, "\n     "), err, strings.Join(want, "\n     "))
	}
}

// The files are in the shapes that people and programs write.
func TestFilesAreReadAsPrometheusReadsThem(t *testing.T) {
	files, err := filepath.Glob("testdata/file_sd/*")
	if err != nil || len(files) < 40 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	for _, path := range files {
		t.Run(filepath.Base(path), func(t *testing.T) {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			sameAsPrometheus(t, string(text))
		})
	}
}

// scalars are texts that YAML takes for something else without quotes.
var scalars = []string{
	"prod", "eu-1a", "1.10", "07", "0443", "012345670123", "123456789012345678", "+4930123456", "1e3", "1_000", "0x1F", ".5", "-1",
	"true", "True", "yes", "no", "off", "on", "2024-01-31", "2024-01-31T10:00:00Z", "10:30", "12:30:45", "10.0.0.0/8", "a b", "c#d", "http://x:80/y?z=1",
	"größe", "a:b", "v1.2.3-rc.1", "<<", "=", "1.", "0o17", "0b11", "NaN", "1,5",
}

func TestTargetGroupsAreReadAsPrometheusReadsThem(t *testing.T) {
	quote := func(t *rapid.T, s string) string {
		switch rapid.IntRange(0, 3).Draw(t, "quotes") {
		case 0:
			return "'" + s + "'"
		case 1:
			return fmt.Sprintf("%q", s)
		}
		return s
	}
	rapid.Check(t, func(t *rapid.T) {
		var b strings.Builder
		end := rapid.SampledFrom([]string{"\n", "\r\n", " # a comment\n"}).Draw(t, "end")
		for range rapid.IntRange(1, 3).Draw(t, "groups") {
			flow := rapid.Bool().Draw(t, "flow")
			var list, labels []string
			for i := range rapid.IntRange(0, 3).Draw(t, "targets") {
				list = append(list, quote(t, rapid.SampledFrom([]string{"10.0.0.1:%d", "host-%d:9100", "db%d.example", "web-%d.example.com:443"}).Draw(t, "target")))
				list[i] = fmt.Sprintf(list[i], i+1)
			}
			for i := range rapid.IntRange(0, 4).Draw(t, "labels") {
				value := rapid.SampledFrom(scalars).Draw(t, "value")
				if flow && strings.ContainsAny(value, ",?") { // which end a word there, for Prometheus
					value = "'" + value + "'"
				} else {
					value = quote(t, value)
				}
				labels = append(labels, fmt.Sprintf("l%d: %s", i, value))
			}
			if flow {
				fmt.Fprintf(&b, "- {targets: [%s], labels: {%s}}%s", strings.Join(list, ", "), strings.Join(labels, ", "), end)
				continue
			}
			b.WriteString("- targets:" + end)
			for _, target := range list {
				b.WriteString("    - " + target + end)
			}
			b.WriteString("  labels:" + end)
			for _, label := range labels {
				b.WriteString("    " + label + end)
			}
		}
		sameAsPrometheus(t, b.String())
	})
}
