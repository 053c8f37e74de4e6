package adapter

import (
	"time"

	"github.com/tetratelabs/wazero/api"

	"github.com/edgecache/edgecache/plugins/guest"
)

func (i *instance) kvKey(at, length uint64) (string, bool) {
	if n := uint32(length); n == 0 || n > maxKey {
		return "", false
	}
	return string(i.Bytes(at, length)), true
}

func (i *instance) getKV(stack []uint64) {
	if i.kept == nil {
		stack[0] = api.EncodeI32(guest.CodeUnsupported)
		return
	}
	key, ok := i.kvKey(stack[0], stack[1])
	if !ok {
		stack[0] = api.EncodeI32(guest.CodeInvalid)
		return
	}
	value, ok := i.kept.get(key)
	i.tapeValue(key, value)
	if !ok {
		stack[0] = api.EncodeI32(guest.CodeNotFound)
		return
	}
	if i.call != nil {
		i.call.recalled = true
	}
	stack[0] = i.give(string(value), stack[2], stack[3])
}

func (i *instance) setKV(stack []uint64) {
	if i.kept == nil {
		stack[0] = api.EncodeI32(guest.CodeUnsupported)
		return
	}
	key, ok := i.kvKey(stack[0], stack[1])
	switch {
	case !ok:
		stack[0] = api.EncodeI32(guest.CodeInvalid)
	case uint32(stack[3]) > maxValue,
		!i.kept.set(key, i.Bytes(stack[2], stack[3]), time.Duration(uint32(stack[4]))*time.Millisecond):
		i.Charge(maxKeys) // all keys were checked for expired values
		stack[0] = api.EncodeI32(guest.CodeTooLarge)
	default:
		i.tapeValue(key, nil)
		stack[0] = guest.CodeOK
	}
}

func (i *instance) delKV(stack []uint64) {
	if i.kept == nil {
		stack[0] = api.EncodeI32(guest.CodeUnsupported)
		return
	}
	key, ok := i.kvKey(stack[0], stack[1])
	if !ok {
		stack[0] = api.EncodeI32(guest.CodeInvalid)
		return
	}
	i.kept.del(key)
	stack[0] = guest.CodeOK
}
