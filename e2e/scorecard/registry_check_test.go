//go:build linux

package scorecard_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A service changes at most once.
const firstVersion, secondVersion = 1, 2

// maxLookups is how many lookups are under way at a time.
const maxLookups = 2 * namesInUse

// A resolver looks services up, and holds the answers to what the registry has had.
type resolver struct {
	client   *http.Client
	freshFor time.Duration

	mu      sync.Mutex            // protects the fields below
	changed map[service]time.Time // when the first version was replaced or removed
	removed map[service]bool
	denied  map[string]time.Time // when the URL of a removed service first got 404
	wrong   []string
}

func newResolver(t testing.TB, freshFor time.Duration) *resolver {
	client := &http.Client{Timeout: testkit.Patience, Transport: &http.Transport{MaxIdleConnsPerHost: maxLookups}}
	t.Cleanup(client.CloseIdleConnections)
	return &resolver{client: client, freshFor: freshFor, changed: map[service]time.Time{}, removed: map[service]bool{}, denied: map[string]time.Time{}}
}

// noteChange must follow the write.
func (r *resolver) noteChange(s service) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.changed[s] = time.Now()
}

// allowRemoval must come before the write.
func (r *resolver) allowRemoval(s service) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.removed[s] = true
}

// lookUpAll asks the nodes in turn. What is not answered within the limit counts as unanswered.
func (r *resolver) lookUpAll(ctx context.Context, limit time.Duration, services []service, nodes ...string) tally {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	verdicts := make([]verdict, len(services))
	var all sync.WaitGroup
	for first := range maxLookups {
		all.Go(func() {
			for i := first; i < len(services); i += maxLookups {
				verdicts[i] = r.lookUp(ctx, nodes[i%len(nodes)], services[i])
			}
		})
	}
	all.Wait()
	return tallyOf(verdicts)
}

func (r *resolver) lookUp(ctx context.Context, node string, s service) verdict {
	url, asked := "http://"+node+"/v1/services/"+s.name(), time.Now()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		panic(err) // the URL is ours
	}
	resp, err := r.client.Do(req)
	if err != nil {
		return unanswered
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return unanswered
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	v := r.judgeLocked(url, s, asked, resp.StatusCode, body)
	if v == foreign || v == withdrawn || v == calledFresh {
		r.wrong = append(r.wrong, fmt.Sprintf("%s is %s: %d %.300s", s.name(), v, resp.StatusCode, body))
	}
	return v
}

func (r *resolver) judgeLocked(url string, s service, asked time.Time, status int, body []byte) verdict {
	var answer struct {
		Stale     bool
		Instances []struct {
			Address string
			Port    int
		}
	}
	isRecord := json.Unmarshal(body, &answer) == nil && len(answer.Instances) > 0
	changedAt, changed := r.changed[s]
	deniedAt, denied := r.denied[url]
	switch {
	case status != http.StatusOK && status != http.StatusNotFound:
		return unanswered
	case !isRecord && r.removed[s]: // Nacos reports a removed service as one without instances
		if !denied {
			r.denied[url] = time.Now()
		}
		return notFound
	case !isRecord || answer.Instances[0].Address != s.address():
		return foreign
	case denied && asked.After(deniedAt):
		return withdrawn
	case !changed || answer.Instances[0].Port == secondVersion:
		return current
	case !answer.Stale && asked.Sub(changedAt) > r.freshFor+grace:
		return calledFresh
	}
	return outdated
}

func TestTheResolverFindsEachKindOfWrongAnswer(t *testing.T) {
	const steady, changing, leaving = service(0), service(1), service(2)
	r := newResolver(t, time.Minute)
	r.noteChange(changing)
	r.allowRemoval(leaving)
	record := func(s service, version int, stale bool) object {
		return object{"stale": stale, "instances": []object{{"address": s.address(), "port": version}}}
	}
	for i, c := range []struct {
		asked  service
		status int
		body   object
		want   verdict
	}{
		{steady, http.StatusOK, record(steady, firstVersion, false), current},
		{steady, http.StatusBadGateway, nil, unanswered},
		{steady, http.StatusNotFound, nil, foreign},
		{steady, http.StatusOK, nil, foreign},
		{steady, http.StatusOK, record(leaving, firstVersion, false), foreign},
		{changing, http.StatusOK, record(changing, secondVersion, false), current},
		{changing, http.StatusOK, record(changing, firstVersion, true), outdated},
		{changing, http.StatusOK, record(changing, firstVersion, false), calledFresh},
		{leaving, http.StatusNotFound, nil, notFound},
		{leaving, http.StatusOK, record(leaving, firstVersion, true), withdrawn},
	} {
		if got := r.judgeLocked(c.asked.name(), c.asked, time.Now().Add(time.Hour), c.status, []byte(asJSON(c.body))); got != c.want {
			t.Errorf("answer %d is %s, want %s", i, got, c.want)
		}
	}
}
