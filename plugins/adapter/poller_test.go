package adapter_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

// pagedScript fails if a poll with a cursor runs in another instance than the first one did.
const pagedScript = `/* edgecache {name: paged, kind: adapter} */
let began = false;
export async function poll(cursor) {
  if (cursor && !began) throw new Error("another instance");
  began = true;
  if (cursor) return { records: await (await fetch(config.url + "/changes")).json(), cursor, wait_ms: 0 };
  const records = [];
  for (let n = 0; n < config.pages; n++) records.push(...await (await fetch(config.url + "/?page=" + n)).json());
  return config.long ? { records, cursor: 1, wait_ms: 0 } : records;
}`

// A pagedRegistry has one service on each page. It is read through an adapter without a lookup, and a cache.
type pagedRegistry struct {
	pages           int
	takes           time.Duration // for all pages
	waits           time.Duration // in a long poll
	long, unwatched bool
	beside          string        // follows the record of each page
	memory          registry.Size // of the cache; 0: the default

	t            *testing.T
	cache        *cache.Cache
	adapter      *adapter.Adapter
	polls, id    atomic.Int64
	hangs, empty atomic.Bool
	slower       atomic.Int64 // is added to takes
}

func (p *pagedRegistry) serve(w http.ResponseWriter, r *http.Request) {
	page, wait, body := r.FormValue("page"), (p.takes+time.Duration(p.slower.Load()))/time.Duration(p.pages), "[]"
	if page == "0" {
		p.polls.Add(1)
	}
	switch {
	case p.hangs.Load():
		wait = time.Hour
	case page == "":
		wait = cmp.Or(p.waits, 50*time.Second)
	case !p.empty.Load():
		body = fmt.Sprintf(`[{"name": "s%s", "instances": [{"id": "%d", "address": "10.0.0.1", "port": 80}]}%s]`, page, p.id.Load(), p.beside)
	}
	select {
	case <-time.After(wait):
		fmt.Fprint(w, body)
	case <-r.Context().Done():
	}
}

// run runs a test from a second after the end of the first poll.
func (p *pagedRegistry) run(t *testing.T, poll time.Duration, test func(*testing.T)) {
	o := script(t, pagedScript)
	o.Config["pages"], o.Config["long"], o.Poll, o.Timeout = p.pages, p.long, poll, 10*time.Second
	synctest.Test(t, func(t *testing.T) {
		a := openEcho(t, o, plugins.HostOptions{})
		p.adapter = a
		adapter.ConnectTo(a, func(string) net.Conn { return pipedHTTP(p.serve) })
		options := cache.Defaults()
		options.Memory = cmp.Or(p.memory, options.Memory)
		options.Registries = []cache.Registry{{Name: "r", Kind: registry.KindService, Source: a, KeepSource: true, Watch: !p.unwatched, Retries: 1, WarmUpTo: 100}}
		c, err := cache.New(options)
		if err == nil {
			err = c.Open()
		}
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		p.t, p.cache = t, c
		go p.answer("s0")
		time.Sleep(p.takes / 2)
		early := c.Loaded()
		time.Sleep(p.takes/2 + time.Second)
		if !p.unwatched && early || !c.Loaded() {
			t.Errorf("ready during the first poll: %t, after it: %t", early, c.Loaded())
		}
		test(t)
	})
}

func (p *pagedRegistry) answer(name string) string {
	switch a, err := p.cache.Lookup(p.t.Context(), &registry.Query{Name: name, MaxAge: -1}); {
	case errors.Is(err, registry.ErrNotFound):
		return "absent"
	case err != nil:
		return err.Error()
	case a.Stale:
		return "stale " + a.Record.Instances[0].ID
	default:
		return a.Record.Instances[0].ID
	}
}

func (p *pagedRegistry) mustBe(state, answer string) {
	p.t.Helper()
	if got, is := p.answer("s0"), p.cache.Registries()[0].State; got != answer || is != state {
		p.t.Fatalf("the registry is %s, and the answer %q; want %s and %q", is, got, state, answer)
	}
}

func TestASlowPollIsNoOutageAndTheOnlyCall(t *testing.T) {
	for name, row := range map[string]struct {
		*pagedRegistry
		polls int64
	}{
		"many pages":        {&pagedRegistry{pages: 30, takes: 12 * time.Second}, 7},
		"one response":      {&pagedRegistry{pages: 1, takes: 12 * time.Second}, 7},
		"longer than a TTL": {&pagedRegistry{pages: 5, takes: 50 * time.Second}, 3},
		"a long poll":       {&pagedRegistry{pages: 30, takes: 12 * time.Second, long: true}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			row.run(t, 10*time.Second, func(t *testing.T) {
				for i := range 125 {
					row.mustBe("up", "0")
					page, err := row.cache.Names(t.Context(), &registry.NamesQuery{Limit: 100})
					if got := row.answer(fmt.Sprint("other", i)); got != "absent" || len(page.Rows) != row.pages || page.Stale {
						t.Fatalf("after %d s, another name is %q, and the list %+v, %v", i, got, page, err)
					}
					time.Sleep(time.Second)
				}
				if got := row.pagedRegistry.polls.Load(); got != row.polls {
					t.Errorf("%d polls, want %d", got, row.polls)
				}
			})
		})
	}
}

func TestInvalidationsShareAPoll(t *testing.T) {
	p := &pagedRegistry{pages: 30, takes: 12 * time.Second, long: true}
	p.run(t, 10*time.Second, func(t *testing.T) {
		var clients sync.WaitGroup
		for i := range p.pages {
			name, id := fmt.Sprint("s", i), p.id.Add(1)
			p.cache.Apply(&registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{Key: registry.Key{Name: name}}}})
			time.Sleep(100 * time.Millisecond)
			clients.Go(func() {
				var got int64
				if _, err := fmt.Sscan(p.answer(name), &got); got < id {
					t.Errorf("%s has version %d after the change to %d: %v", name, got, id, err)
				}
			})
		}
		clients.Wait()
		time.Sleep(20 * time.Second)
		if got := p.polls.Load() - 1; got != 2 {
			t.Errorf("%d polls, want one for the first invalidation and one for all others", got)
		}
	})
}

func TestAPollThatHangsIsAnOutageUntilAnotherIsAnswered(t *testing.T) {
	p := &pagedRegistry{pages: 30, takes: 12 * time.Second}
	p.run(t, 10*time.Second, func(*testing.T) {
		p.hangs.Store(true)
		time.Sleep(40 * time.Second)
		p.mustBe("down", "stale 0")
		p.id.Add(1)
		p.hangs.Store(false)
		time.Sleep(25 * time.Second)
		p.mustBe("up", "1")
	})
}

func TestALongPollThatOutlastsTheOthersIsChecked(t *testing.T) {
	p := &pagedRegistry{pages: 1, takes: time.Second, long: true, waits: 5 * time.Second}
	p.run(t, 10*time.Second, func(*testing.T) {
		time.Sleep(time.Minute)
		p.mustBe("up", "0")
		p.hangs.Store(true)
		time.Sleep(40 * time.Second)
		p.mustBe("down", "stale 0")
	})
}

func TestARegistryThatBecomesSlowIsSoonUpAgain(t *testing.T) {
	p := &pagedRegistry{pages: 1, takes: time.Millisecond}
	p.run(t, 10*time.Second, func(*testing.T) {
		p.slower.Store(int64(30 * time.Second))
		time.Sleep(90 * time.Second)
		for range 100 {
			p.mustBe("up", "0")
			time.Sleep(time.Second)
		}
	})
}

func TestOneEmptyPollDoesNotConfirmItself(t *testing.T) {
	p := &pagedRegistry{pages: 1, takes: time.Second}
	p.run(t, time.Minute, func(*testing.T) {
		p.empty.Store(true)
		time.Sleep(61 * time.Second)
		p.empty.Store(false)
		p.mustBe("up", "stale 0")
		time.Sleep(50 * time.Second)
		p.mustBe("up", "0")
	})
}

func TestWithoutAWatchOnePollAnswersForAllNames(t *testing.T) {
	p := &pagedRegistry{pages: 30, takes: 12 * time.Second, unwatched: true}
	p.run(t, 10*time.Second, func(t *testing.T) {
		for i := range p.pages {
			if got := p.answer(fmt.Sprint("s", i)); got != "0" || p.polls.Load() != 1 {
				t.Fatalf("%q after %d polls", got, p.polls.Load())
			}
		}
		p.id.Add(1)
		time.Sleep(30 * time.Second)
		p.mustBe("up", "1")
	})
}

func TestTheFirstPollOfAWatchCountsItsNamelessRecords(t *testing.T) {
	p := &pagedRegistry{pages: 3, takes: time.Second, long: true, beside: `, {"name": null}`}
	p.run(t, 10*time.Second, func(t *testing.T) {
		if got, left := p.answer("s2"), p.cache.Registries()[0].LeftOut; got != "0" || left != p.pages {
			t.Errorf("the answer is %q, and %d records are left out", got, left)
		}
	})
}

func TestAnUnreadableRecordIsNoFailedCall(t *testing.T) {
	p := &pagedRegistry{pages: 1, takes: time.Second, long: true, beside: `, {"name": "bad", "instances": 7}`}
	p.run(t, 10*time.Second, func(t *testing.T) {
		if got, s := p.answer("bad"), p.adapter.Status(); !strings.Contains(got, "emit of bad") || len(s.Failures) > 0 || p.polls.Load() != 1 {
			t.Errorf("%q after %d polls; the plugin has the failures %v", got, p.polls.Load(), s.Failures)
		}
	})
}

// The trial of a new version asks like this, and waits for the polls of the other version in between.
func TestOnePollAnswersAllWhoWantNoNewerOne(t *testing.T) {
	p := &pagedRegistry{pages: 3, takes: 12 * time.Second, long: true}
	p.run(t, 10*time.Second, func(t *testing.T) {
		ctx, _ := registry.MeterAge(registry.ReadThrough(t.Context()))
		for i := range p.pages {
			time.Sleep(p.takes)
			if _, err := p.adapter.Lookup(ctx, fmt.Sprint("s", i), nil); err != nil || p.polls.Load() != 2 {
				t.Fatalf("%v after %d polls", err, p.polls.Load())
			}
		}
	})
}

func TestAFirstPollHasItsMinuteUnlessTheRegistryHangsForAPeer(t *testing.T) {
	o := script(t, pagedScript)
	o.Config["pages"], o.Timeout = 1, 10*time.Second
	synctest.Test(t, func(t *testing.T) {
		a := openEcho(t, o, plugins.HostOptions{})
		adapter.ConnectTo(a, func(string) net.Conn { return pipedHTTP(hanging) })
		began := time.Now()
		time.AfterFunc(30*time.Second, a.HangsForPeer)
		_, err := a.Lookup(t.Context(), "s0", nil)
		if up, ok := errors.AsType[*registry.UpstreamError](err); !ok || !up.Timeout || time.Since(began).Round(10*time.Second) != 30*time.Second {
			t.Errorf("%v after %s", err, time.Since(began))
		}
	})
}

func TestAPollThatRunsOutOfTimeDoesNotEndTheOutage(t *testing.T) {
	p := &pagedRegistry{pages: 12, takes: 12 * time.Second}
	p.run(t, 10*time.Second, func(*testing.T) {
		time.Sleep(19500 * time.Millisecond) // late in a poll, so that its minute is over before the cache ends the watch
		p.hangs.Store(true)
		var clients sync.WaitGroup
		defer clients.Wait()
		var states []string
		for range 100 {
			clients.Go(func() { p.answer("s0") })
			states = append(states, p.cache.Registries()[0].State)
			time.Sleep(time.Second)
		}
		if first := slices.Index(states, "down"); first < 0 || len(slices.Compact(slices.Clone(states[first:]))) > 1 {
			t.Errorf("the registry was %v", states)
		}
	})
}

func TestEachKindOfOmissionIsNamed(t *testing.T) {
	p := &pagedRegistry{pages: 1, takes: time.Second, beside: `, {"name": null}, {"name": "s0", "document": {}, "instances": [{"address": "10.0.0.2"}]}`}
	p.run(t, 10*time.Second, func(t *testing.T) {
		dataErrors := p.cache.Registries()[0].Flaws.List()
		if len(dataErrors) != 2 || !strings.Contains(dataErrors[0], "name is empty") || !strings.Contains(dataErrors[1], "several records") {
			t.Errorf("the status has %q", dataErrors)
		}
	})
}

// After an outage, each member finds the registry with a poll, and watches until the owner does.
func TestThePollOfAWatchThatIsHandedOverStillAnswers(t *testing.T) {
	o := script(t, pagedScript)
	o.Config["pages"], o.Poll = 1, 10*time.Second
	synctest.Test(t, func(t *testing.T) {
		p, a := &pagedRegistry{pages: 1, takes: 12 * time.Second}, openEcho(t, o, plugins.HostOptions{})
		adapter.ConnectTo(a, func(string) net.Conn { return pipedHTTP(p.serve) })
		ctx, _ := registry.MeterAge(t.Context())
		watching, handOver := context.WithTimeout(ctx, p.takes+2*time.Second)
		defer handOver()
		_ = a.Watch(watching, registry.Revision{}, nil, func(registry.Event) {}) // it ends with its context
		for _, want := range []int64{1, 2} {                                     // the second lookup comes after the pause between two polls
			if _, err := a.Lookup(ctx, "s0", nil); err != nil || p.polls.Load() != want {
				t.Errorf("%v after %d polls, want %d", err, p.polls.Load(), want)
			}
			time.Sleep(o.Poll)
		}
	})
}
