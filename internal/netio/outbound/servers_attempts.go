package outbound

import (
	"context"
	"net/http"
	"time"
)

// An attempt is what one server did with a read.
type attempt struct {
	server *Server
	took   time.Duration
	resp   *http.Response
	err    error
}

// attempts are the requests that one read has under way.
type attempts struct {
	order   order
	ended   chan attempt
	cancels map[*Server]context.CancelFunc
}

// start asks the next server, or returns why there is none.
func (as attempts) start(ctx context.Context, send SendTo) error {
	server, err := as.order.next()
	if err != nil {
		return err
	}
	ctx, as.cancels[server] = context.WithCancel(ctx)
	go func() {
		began := time.Now()
		resp, err := send(WithDials(ctx), server)
		as.ended <- attempt{server, time.Since(began), resp, err}
	}()
	return nil
}

// next waits for an attempt to end. Its context lives on, for the body of the response.
func (as attempts) next(timeout <-chan time.Time) (a attempt, ended bool) {
	select {
	case a = <-as.ended:
		delete(as.cancels, a.server)
		as.order.ended(a.server, a.err)
		return a, true
	case <-timeout:
		return a, false
	}
}

func (as attempts) abandon() {
	for _, cancel := range as.cancels {
		cancel()
	}
	for len(as.cancels) > 0 {
		a, _ := as.next(nil)
		closeBody(a.resp)
	}
}

func closeBody(resp *http.Response) {
	if resp != nil {
		resp.Body.Close()
	}
}
