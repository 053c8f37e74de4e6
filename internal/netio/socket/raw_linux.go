package socket

// rawConn implements [syscall.RawConn].
type rawConn struct{ conn *Conn }

func (r rawConn) Control(f func(fd uintptr)) error {
	return r.conn.control("raw-control", func(fd int) error {
		f(uintptr(fd))
		return nil
	})
}

func (r rawConn) Read(f func(fd uintptr) (done bool)) error {
	return r.conn.failure("raw-read", r.repeat(&r.conn.in, f))
}

func (r rawConn) Write(f func(fd uintptr) (done bool)) error {
	r.conn.writing.Lock()
	defer r.conn.writing.Unlock()
	return r.conn.failure("raw-write", r.repeat(&r.conn.out, f))
}

func (r rawConn) repeat(d *direction, f func(fd uintptr) (done bool)) error {
	for done := false; !done; {
		if err := r.conn.begin(d, true); err != nil {
			return err
		}
		done = r.attempt(d, f)
	}
	return nil
}

// attempt gives the descriptor back even if f panics.
func (r rawConn) attempt(d *direction, f func(fd uintptr) bool) (done bool) {
	defer func() { r.conn.end(d, done) }()
	return f(uintptr(r.conn.fd))
}
