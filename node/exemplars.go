package node

import (
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	httpd "github.com/edgecache/edgecache/http"
)

// exemplars has the newest traced lookup for each bucket of the histogram of
// request times. So people find the trace of a slow one.
type exemplars [len(httpd.Latency{}.Buckets)]atomic.Pointer[prometheus.Exemplar]

func (e *exemplars) note(id trace.TraceID, took time.Duration) {
	e[min(bits.Len64(uint64(took.Microseconds())), len(e)-1)].Store(&prometheus.Exemplar{
		Value: took.Seconds(), Labels: prometheus.Labels{"trace_id": id.String()}, Timestamp: time.Now(),
	})
}

// attach returns the histogram with the exemplars.
func (e *exemplars) attach(histogram prometheus.Metric) prometheus.Metric {
	var list []prometheus.Exemplar
	for i := range e {
		if x := e[i].Load(); x != nil {
			list = append(list, *x)
		}
	}
	if len(list) == 0 {
		return histogram
	}
	return prometheus.MustNewMetricWithExemplars(histogram, list...)
}
