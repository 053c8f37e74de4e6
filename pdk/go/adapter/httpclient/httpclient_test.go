//go:build !wasip1

package httpclient_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	edgecache "github.com/edgecache/edgecache/pdk/go/adapter"
	"github.com/edgecache/edgecache/pdk/go/adapter/httpclient"
)

func start(t *testing.T) {
	edgecache.Adapter(nil, func(string, string) (edgecache.Answer, error) { return edgecache.NotFound(), nil }, nil, nil)
	if err := edgecache.Start(""); err != nil {
		t.Fatal(err)
	}
}

func TestAClientSendsThroughTheHost(t *testing.T) {
	start(t)
	edgecache.Exchanges(
		edgecache.Exchange{Request: "POST http://registry.test/a", Headers: map[string]string{"Authorization": "Basic dTpw"}, Body: "ask",
			Status: 201, AnswerHeaders: map[string]string{"x-index": "7\n8"}, Answer: "said"},
		edgecache.Exchange{Request: "GET http://registry.test/slow", Error: edgecache.ErrTimeout})
	r, _ := http.NewRequest("POST", "http://u:p@registry.test/a", strings.NewReader("ask"))
	r.Header.Set("Accept-Encoding", "gzip")
	answer, err := httpclient.New().Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil || string(body) != "said" || answer.StatusCode != 201 || !slices.Equal(answer.Header["X-Index"], []string{"7", "8"}) {
		t.Errorf("%+v, %q, %v", answer, body, err)
	}
	if _, err := httpclient.New().Get("http://registry.test/slow"); !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, edgecache.ErrTimeout) {
		t.Errorf("%v, want a timeout", err)
	}
}

func TestAWatchFollowsABodyUntilItsContextEnds(t *testing.T) {
	start(t)
	events := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name := range events {
			io.WriteString(w, name+"\n")
			w.(http.Flusher).Flush()
		}
	}))
	defer server.Close()
	defer close(events)
	edgecache.Live(server.Client())
	ctx, cancel := context.WithCancel(t.Context())
	w := edgecache.StartWatch(func(w *edgecache.Watch) error {
		r, _ := http.NewRequestWithContext(ctx, "GET", server.URL, nil)
		answer, err := httpclient.New().Do(r)
		if err != nil {
			return err
		}
		lines := bufio.NewScanner(answer.Body)
		for lines.Scan() {
			w.Invalidate(lines.Text())
			w.Commit()
		}
		return lines.Err()
	}, time.Second)
	for _, name := range []string{"web", "db"} {
		events <- name
		if c := w.Next(); len(c.Emits) != 1 || c.Emits[0].Name != name {
			t.Errorf("%+v, want %s", c, name)
		}
		edgecache.Lookup(name, "") // its end must not close the body of the watch
	}
	cancel()
	if c := w.Next(); c.Error != context.Canceled.Error() {
		t.Errorf("%+v", c)
	}
}
