package load

import (
	"errors"
	"io"
	"time"

	"golang.org/x/sys/unix"
)

// open begins to connect a link that is closed.
func (l *loop) open(k *link, now time.Duration) {
	k.life++
	if k.to == nil {
		k.retry = now + pause
		return
	}
	fd, err := unix.Socket(k.family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		k.err, k.retry = err, now+pause
		return
	}
	k.fd, k.opening = fd, true
	err = errors.Join(
		unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1),
		// Without this, each closed connection would keep a port for a minute.
		unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}),
	)
	if err == nil {
		err = unix.Connect(fd, k.to)
	}
	if err == nil || errors.Is(err, unix.EINPROGRESS) {
		err = unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{
			Events: unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP | unix.EPOLLET, Fd: k.index, Pad: k.life,
		})
	}
	if err != nil {
		k.shut()
		k.err, k.retry = err, now+pause
	}
}

func (k *link) shut() {
	if k.fd >= 0 {
		_ = unix.Close(k.fd) // the answers that matter have been read
	}
	k.fd, k.opening, k.unsent = -1, false, nil
}

// send begins the request that a link has taken.
func (l *loop) send(k *link, now time.Duration) {
	k.unsent, k.busy = k.request.Bytes(), true
	l.busy++
	if k.fd < 0 && now >= k.retry {
		l.open(k, now)
	}
	switch {
	case k.fd < 0:
		l.broken(k, now, k.err)
	case !k.opening:
		l.flush(k)
	}
}

// flush writes what the connection takes now. The rest follows once it is
// writable.
func (l *loop) flush(k *link) {
	for len(k.unsent) > 0 {
		n, err := unix.Write(k.fd, k.unsent)
		if errors.Is(err, unix.EAGAIN) {
			return
		}
		if err != nil {
			l.broken(k, l.now(), err)
			return
		}
		k.unsent = k.unsent[n:]
	}
}

// handle finishes connecting, writes what is left of a request, and reads what
// has come of the answer.
func (l *loop) handle(k *link, events uint32) {
	if k.opening {
		number, err := unix.GetsockoptInt(k.fd, unix.SOL_SOCKET, unix.SO_ERROR)
		if err == nil && number != 0 {
			err = unix.Errno(number)
		}
		if err != nil {
			l.broken(k, l.now(), err)
			return
		}
		k.opening = false
	}
	life := k.life
	if len(k.unsent) > 0 {
		l.flush(k)
	}
	ends := events&(unix.EPOLLHUP|unix.EPOLLRDHUP|unix.EPOLLERR) != 0
	if events&unix.EPOLLIN == 0 && !ends {
		return
	}
	for k.life == life && k.fd >= 0 {
		n, err := unix.Read(k.fd, l.buffer)
		if errors.Is(err, unix.EAGAIN) {
			return
		}
		now := l.now()
		switch {
		case err != nil:
			l.broken(k, now, err)
		case n == 0 && k.busy && k.answer.end():
			k.finish(now)
			l.done(k, now, false)
		case n == 0 || !k.busy:
			l.broken(k, now, io.ErrUnexpectedEOF)
		default:
			if done, reusable := k.receive(now, l.buffer[:n]); done {
				l.done(k, now, reusable && !ends)
			}
		}
		if n < len(l.buffer) && !ends { // the next bytes cause another event
			return
		}
	}
}

// broken closes a link after an error. A request under way has failed. The next
// request opens the link again.
func (l *loop) broken(k *link, now time.Duration, err error) {
	if k.err = err; k.opening {
		k.retry = now + pause
	}
	k.shut()
	if k.busy {
		k.fail(now, err)
		l.release(k, now)
	}
}

// done goes on after a request. A connection that cannot be used again is
// replaced at once, so that the next request need not wait for that.
func (l *loop) done(k *link, now time.Duration, reusable bool) {
	if !reusable {
		k.shut()
		l.open(k, now)
	}
	l.release(k, now)
	l.dispatch(k.lane, now)
}
