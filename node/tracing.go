package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// flushTimeout is how long the node may take at its end to send the last spans.
const flushTimeout = 3 * time.Second

// A tracing sends spans to an OTLP receiver. If tracing is off, trace and
// inject are nil.
type tracing struct {
	log      *slog.Logger
	provider *sdktrace.TracerProvider
	trace    registry.Trace
	inject   func(ctx context.Context, h http.Header)
	lookups  exemplars
}

func newTracing(o config.TracingOptions, node, version string, log *slog.Logger) (*tracing, error) {
	if o.Endpoint == "" {
		return &tracing{}, nil
	}
	endpoint, err := url.Parse(o.Endpoint)
	if err != nil {
		return nil, fmt.Errorf("tracing.endpoint: %w", err)
	}
	exporter, err := otlptracehttp.New(context.Background(), otlptracehttp.WithEndpointURL(tracesURL(endpoint)))
	if err != nil {
		return nil, fmt.Errorf("tracing: %w", err)
	}
	// The SDK has no other way to report spans that could not be sent.
	otel.SetErrorHandler(&lossLogger{log: log})
	provider := sdktrace.NewTracerProvider(
		sdktrace.WithBatcher(exporter),
		sdktrace.WithSampler(sdktrace.ParentBased(sdktrace.TraceIDRatioBased(float64(o.Sample)))),
		sdktrace.WithResource(resource.NewSchemaless(
			attribute.String("service.name", "edgecache"),
			attribute.String("service.version", version),
			attribute.String("service.instance.id", node),
		)),
	)
	tracer := provider.Tracer("github.com/edgecache/edgecache")
	headers := propagation.TraceContext{}
	t := &tracing{
		log: log, provider: provider,
		inject: func(ctx context.Context, h http.Header) { headers.Inject(ctx, propagation.HeaderCarrier(h)) },
	}
	t.trace = func(ctx context.Context, name string, key registry.Key) (context.Context, func(error)) {
		began := time.Now()
		ctx, end := startSpan(ctx, tracer, name, key)
		span := trace.SpanContextFromContext(ctx)
		if name != "lookup" || !span.IsSampled() {
			return ctx, end
		}
		return ctx, func(err error) {
			end(err)
			t.lookups.note(span.TraceID(), time.Since(began))
		}
	}
	return t, nil
}

// tracesURL returns the URL for spans. If the endpoint does not end with
// /traces, it adds v1/traces, like OpenTelemetry's own settings do.
func tracesURL(endpoint *url.URL) string {
	if strings.HasSuffix(endpoint.Path, "/traces") {
		return endpoint.String()
	}
	return endpoint.JoinPath("v1/traces").String()
}

func startSpan(ctx context.Context, tracer trace.Tracer, name string, key registry.Key) (context.Context, func(error)) {
	kind := trace.SpanKindInternal
	switch name {
	case "lookup":
		kind = trace.SpanKindServer
	case "upstream":
		kind = trace.SpanKindClient
	}
	ctx, span := tracer.Start(ctx, name, trace.WithSpanKind(kind), trace.WithAttributes(
		attribute.String("edgecache.name", key.Name),
		attribute.String("edgecache.registry", key.Registry)))
	return ctx, func(err error) {
		if err != nil && !errors.Is(err, registry.ErrNotFound) && !errors.Is(err, registry.ErrNotModified) {
			span.SetStatus(codes.Error, outbound.Redact(err.Error()))
		}
		span.End()
	}
}

// close sends the last spans. If they cannot be sent, they are lost, because
// the node does not depend on the receiver.
func (t *tracing) close() {
	if t.provider == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	if err := t.provider.Shutdown(ctx); err != nil {
		t.log.Warn("last spans not sent", "err", err)
	}
}

// A lossLogger logs that spans could not be sent, at most once a minute.
type lossLogger struct {
	log  *slog.Logger
	next atomic.Int64 // the next error is logged from then on, in Unix seconds
}

// Handle implements otel.ErrorHandler.
func (l *lossLogger) Handle(err error) {
	now, next := time.Now().Unix(), l.next.Load()
	if now >= next && l.next.CompareAndSwap(next, now+60) {
		l.log.Warn("spans not sent", "err", err)
	}
}
