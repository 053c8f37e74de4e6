package outbound_test

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

func TestLaterReadsGoToTheStandbyOfASilentServerButNotOfASlowOne(t *testing.T) {
	const s = time.Second
	for _, row := range []struct {
		name               string
		usual, takes, pace time.Duration // of the first server before and now, and between three reads
		polls              bool
		want               string
	}{
		{"silent", 0, time.Hour, 4100 * time.Millisecond, false, "[5.75s 1.5s 0s]"},
		{"always slow", 6 * s, 6 * s, 2 * s, false, "[6s 6s 6s]"},
		{"slow for one burst", 0, 9 * s, 0, false, "[9s 9s 9s]"},
		{"long polls", 0, 9 * s, 2 * s, true, "[9s 9s 9s]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			servers := outbound.NewServers(2)
			servers.CheckThrough(nil, []*url.URL{{Host: "first"}, {Host: "standby"}})
			read := func(takes time.Duration) time.Duration {
				began, route := time.Now(), servers.InOrder()
				if !row.polls {
					route = route.Prompt()
				}
				_, err := route.Read(within(t, 30*s), 0, 15*s, func(ctx context.Context, to *outbound.Server) (*outbound.Reply, error) {
					if to.Base.Host == "first" && retry.Sleep(ctx, takes) != nil {
						return nil, ctx.Err()
					}
					return outbound.ReplyOf(&http.Response{StatusCode: 200, Body: http.NoBody}), nil
				})
				if err != nil {
					t.Error(err)
				}
				return time.Since(began)
			}
			read(row.usual)
			var took [3]time.Duration
			var reads sync.WaitGroup
			for i := range took {
				time.Sleep(row.pace)
				reads.Go(func() { took[i] = read(row.takes) })
			}
			if reads.Wait(); fmt.Sprint(took) != row.want {
				t.Errorf("%s: the reads took %v, want %s", row.name, took, row.want)
			}
		})
	}
}
