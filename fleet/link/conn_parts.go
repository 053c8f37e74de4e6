package link

import (
	"errors"
	"fmt"
	"slices"
)

// lastPart is added to the lane in the last part of a frame.
const lastPart = 0x80

func part(l Lane, data []byte, last bool) []byte {
	if last {
		l |= lastPart
	}
	return slices.Concat([]byte{kindPart, byte(l)}, data)
}

// An arriving restores frames that come in parts, or compressed.
type arriving struct {
	longest int
	parts   [Lanes][]byte
}

// add returns the frame that the other end has queued, or nothing if more of it must come.
func (a *arriving) add(frame []byte) (whole []byte, err error) {
	if frame[0] == kindPart {
		if frame, err = a.join(frame[1:]); len(frame) == 0 {
			return nil, err
		}
	}
	if frame[0] == kindPacked {
		return unpack(frame[1:], a.longest)
	}
	return frame, nil
}

func (a *arriving) join(body []byte) (whole []byte, err error) {
	if len(body) == 0 || Lane(body[0]&^lastPart) >= Lanes {
		return nil, errors.New("a part of a frame has no known lane")
	}
	parts, data := &a.parts[body[0]&^lastPart], body[1:]
	size := len(*parts) + len(data)
	if size > a.longest {
		return nil, fmt.Errorf("the parts of a frame have more than %d bytes", a.longest)
	}
	if size > cap(*parts) { // append would copy a long frame more often, and go beyond the limit
		*parts = append(make([]byte, 0, min(2*size, a.longest)), *parts...)
	}
	if *parts = append(*parts, data...); body[0]&lastPart != 0 {
		whole, *parts = *parts, nil
	}
	return whole, nil
}
