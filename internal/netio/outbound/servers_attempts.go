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
	Route
	ended   chan attempt
	cancels map[*Server]context.CancelFunc
}

// start asks the next server, or returns why there is none.
func (as attempts) start(ctx context.Context, send SendTo) (*Server, error) {
	server, err := as.order.next()
	if err != nil {
		return nil, err
	}
	ctx, as.cancels[server] = context.WithCancel(ctx)
	ended := as.meter(server)
	go func() {
		began := time.Now()
		resp, err := send(WithDials(ctx), server)
		ended(err)
		as.ended <- attempt{server, time.Since(began), resp, err}
	}()
	return server, nil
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

// nextUnlessSilent is next, until it is time to ask the server after the one that was asked last.
func (as attempts) nextUnlessSilent(last *Server, asked, patience time.Duration) (a attempt, ended bool) {
	for !ended {
		pause := as.hedgeIn(last, asked, patience)
		if pause == 0 {
			break
		}
		a, ended = as.next(time.After(pause))
	}
	return a, ended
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
