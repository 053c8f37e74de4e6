package transport

// A stream has room while less than this waits in its queue. That is a small
// part of what the queue holds, and takes a millisecond at 1 Gbit/s.
const (
	roomFrames = 256
	roomBytes  = 128 << 10
)

// HasRoom reports whether the queue is short. Frames that can wait are sent
// only then, so that they neither fill the queue nor hold up urgent ones.
func (s *Stream) HasRoom() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.frames < roomFrames && s.bytes < roomBytes && !s.dropping
}

// AwaitRoom waits until the stream has room. It returns false if the stream
// ends first. Only one goroutine may wait at a time.
func (s *Stream) AwaitRoom() bool {
	for !s.HasRoom() {
		select {
		case <-s.shrunk:
		case <-s.written:
			return false
		}
	}
	return true
}
