package outbound

import (
	"context"
	"net/http"
	"time"
)

// An attempt is what one server did with a read.
type attempt struct {
	at   int
	took time.Duration
	resp *http.Response
	err  error
}

// attempts are the requests that one read has under way.
type attempts struct {
	ended   chan attempt
	cancels map[int]context.CancelFunc // by the position of the server
}

func (as attempts) start(ctx context.Context, at int, send Send) {
	ctx, as.cancels[at] = context.WithCancel(ctx)
	go func() {
		began := time.Now()
		resp, err := send(WithDials(ctx), at)
		as.ended <- attempt{at, time.Since(began), resp, err}
	}()
}

// next waits for an attempt to end. Its context lives on, for the body of the response.
func (as attempts) next(timeout <-chan time.Time) (a attempt, ended bool) {
	select {
	case a = <-as.ended:
		delete(as.cancels, a.at)
		return a, true
	case <-timeout:
		return a, false
	}
}

func (as attempts) abandon() {
	for _, cancel := range as.cancels {
		cancel()
	}
	for range as.cancels {
		closeBody((<-as.ended).resp)
	}
}

func closeBody(resp *http.Response) {
	if resp != nil {
		resp.Body.Close()
	}
}
