package kubernetes_test

import (
	"testing"

	"github.com/edgecache/edgecache/registry/kubernetes"
)

func TestTheServiceDecidesTheMainPortAndAHostMayHaveSeveralInstances(t *testing.T) {
	const service = `{"metadata":{"name":"web","namespace":"default"},"spec":{"ports":[{"name":"grpc"},{"name":"metrics"}]}}`
	const grpc, second, metrics = `{"name":"grpc","port":9000}`, `{"name":"grpc","port":9001}`, `{"name":"metrics","port":9090}`
	with := func(ports string) string { return `"ports":[` + ports + `],"endpoints":[{"addresses":["a"]}]` }
	for name, c := range map[string]struct {
		slices []string
		want   string
	}{
		"another order":    {[]string{with(metrics + "," + grpc)}, "a passing grpc=tcp a:9000 metrics=tcp a:9090"},
		"a slice for each": {[]string{with(grpc), with(metrics)}, "a passing grpc=tcp a:9000 metrics=tcp a:9090"},
		"two numbers":      {[]string{with(grpc), with(second)}, "a:9000 passing grpc=tcp a:9000\na:9001 passing grpc=tcp a:9001"},
	} {
		rec, err := kubernetes.RecordOf("default/web", service, listOf(c.slices...))
		if err != nil {
			t.Fatal(err)
		}
		if got := describe(rec); got != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, c.want)
		}
	}
}
