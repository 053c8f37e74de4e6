package adapter

import (
	"fmt"

	"github.com/tetratelabs/wazero/api"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/guest"
)

// getSecret gives the guest a secret that the configuration reveals.
func (i *instance) getSecret(stack []uint64) {
	if uint32(stack[1]) > maxKey {
		stack[0] = api.EncodeI32(guest.CodeInvalid)
		return
	}
	text, err := i.out.reveal(string(i.Bytes(stack[0], stack[1])))
	if err == nil {
		stack[0] = i.give(text, stack[2], stack[3])
		return
	}
	if i.call != nil {
		i.call.Trouble = err
	}
	stack[0] = api.EncodeI32(err.code)
}

func (o *sender) reveal(name string) (string, *httpError) {
	if text, ok := o.standIns[name]; ok {
		return text, nil
	}
	s, ok := o.secrets[name]
	if !ok {
		return "", &httpError{guest.CodeNotFound, fmt.Errorf("there is no secret %q", name)}
	}
	if !s.reveal {
		o.stats.Denied.Add(1)
		return "", &httpError{guest.CodeDenied, fmt.Errorf("secret %s is not revealed: reveal: true of it would let the module read it", name)}
	}
	text, err := outbound.ReadSecret(s.file)
	if err != nil {
		return "", &httpError{guest.CodeDenied, fmt.Errorf("secret %s: %w", name, err)}
	}
	if o.known != nil {
		o.known.Remember("secret "+name, text)
	}
	if o.shown != nil {
		o.shown(name, text)
	}
	return text, nil
}
