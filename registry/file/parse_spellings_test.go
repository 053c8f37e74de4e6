package file_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/file"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestAServiceIsTheSameInAllSpellings(t *testing.T) {
	list := []any{registrytest.Web}
	spell(t, registrytest.WebInstances, list)
	spell(t, registrytest.WebInstances, registrytest.Fields{"services", list})
}

func TestATargetIsTheSameInAllSpellings(t *testing.T) {
	spell(t, `{"id":"10.0.0.1:9100","address":"10.0.0.1","port":9100,"health":"unknown","weight":1,"metadata":{"owner":"Zoë O'Neil","rack":"0012","since":"2024-01-31","version":"1.10"}}`,
		[]any{registrytest.Fields{
			"targets", []any{"10.0.0.1:9100"},
			"labels", registrytest.Fields{"job", "web", "rack", "0012", "version", "1.10", "since", "2024-01-31", "owner", "Zoë O'Neil"},
		}})
}

// spell writes the service web in many ways, reads each, and expects the same
// instances every time.
func spell(t *testing.T, want string, said any) {
	t.Helper()
	for seed := range uint64(300) {
		s := registrytest.Speller{Rand: rand.New(rand.NewPCG(seed, 1))}
		text := s.YAML(said)
		if seed%3 == 0 {
			text = s.JSON(said)
		}
		records, err := file.Parse(textfile.Decode(s.File(text)), file.FormatAuto)
		if err != nil || len(records) != 1 || records[0].Key.Name != "web" {
			t.Fatalf("seed %d: %d records, %v:\n%s", seed, len(records), err, text)
		}
		var got strings.Builder
		for i := range records[0].Instances {
			got.Write(registry.AppendInstance(nil, &records[0].Instances[i], 0))
		}
		if got.String() != want {
			t.Fatalf("seed %d:\n%s\nread as %s\nwant    %s", seed, text, got.String(), want)
		}
	}
}
