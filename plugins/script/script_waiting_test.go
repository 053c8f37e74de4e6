package script_test

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/plugins/adapter"
)

// said looks a name up, and returns what the script says, or the error.
func said(ctx context.Context, a *adapter.Adapter, name string) string {
	rec, err := a.Lookup(ctx, name, nil)
	if err != nil {
		return err.Error()
	}
	text, _ := rec.Metadata.Get("said")
	return text
}

// meeting answers /meet when n requests for it are there, and all else like echo.
func meeting(n int32) http.HandlerFunc {
	var arrived atomic.Int32
	all := make(chan struct{})
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/meet" {
			if arrived.Add(1) == n {
				close(all)
			}
			select {
			case <-all:
			case <-r.Context().Done():
			}
		}
		echo(w, r)
	}
}

func TestTheRequestsOfALookupOverlap(t *testing.T) {
	a := runAdapter(t, lookups(`say((await Promise.all([get("/meet"), get("/meet"), get("/meet")])).length)`), meeting(3))
	if got := said(t.Context(), a, "0"); got != "3" {
		t.Error(got)
	}
}

func TestAnAbortEndsTheRequestWhileTheLookupGoesOn(t *testing.T) {
	arrived, left := make(chan struct{}), make(chan struct{})
	a := runAdapter(t, lookups(`{ const c = new AbortController(), slow = get("/slow", {signal: c.signal}).catch(() => {});
  await get("/arrived"); c.abort(); await slow; return text("/left") }`), func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/slow":
			close(arrived)
			<-r.Context().Done()
			close(left)
		case "/arrived":
			<-arrived
		default:
			<-left
			fmt.Fprint(w, "aborted")
		}
	})
	if got := said(t.Context(), a, "0"); got != "aborted" {
		t.Error(got)
	}
}

// The download is answered when all lookups have begun. There are more of them than instances.
func TestLookupsShareAPromise(t *testing.T) {
	const code, count = `let download;
export async function lookup(name) {
  download ??= fetch(config.url + "/download").then((r) => r.text());
  const [shared] = await Promise.all([Promise.race([download, new Promise((r) => setTimeout(r, 1e9))]), fetch(config.url + "/here?" + name)]);
  return {metadata: {said: shared + (shared === "{}" ? "" : await (await fetch(config.url + "/own/" + name)).text())}};
}`, 40
	for _, status := range []int{http.StatusOK, http.StatusInternalServerError} {
		var here, done sync.WaitGroup
		here.Add(count)
		a := runAdapter(t, code, func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/here":
				here.Done()
			case "/download":
				here.Wait()
				w.WriteHeader(status)
				fmt.Fprint(w, map[bool]string{true: "shared", false: "{}"}[status == http.StatusOK])
			default:
				fmt.Fprint(w, r.URL.Path)
			}
		})
		for n := 1; n <= count; n++ {
			done.Go(func() {
				want := map[bool]string{true: "shared/own/" + strconv.Itoa(n), false: "/download: status 500"}[status == http.StatusOK]
				if got := said(t.Context(), a, strconv.Itoa(n)); !strings.Contains(got, want) {
					t.Errorf("lookup %d gives %q, want %q", n, got, want)
				}
			})
		}
		done.Wait()
	}
}

func TestALookupThatIsGivenUpLeavesNoRejectedLoginBehind(t *testing.T) {
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	var logins atomic.Int32
	a := runAdapter(t, `let login;
export const lookup = async () => ({metadata: {said: await (login ??= fetch(config.url).then((r) => r.text()))}});`, func(w http.ResponseWriter, r *http.Request) {
		if logins.Add(1) == 1 {
			giveUp()
			<-r.Context().Done()
		}
		fmt.Fprint(w, "in")
	})
	said(ctx, a, "first")
	if got := said(t.Context(), a, "second"); got != "in" {
		t.Error(got)
	}
}
