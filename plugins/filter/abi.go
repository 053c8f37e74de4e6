package filter

import "github.com/edgecache/edgecache/plugins/guest"

// These describe the frame of a call. The offsets count from the start of the
// arena.
const (
	frameMagic     = 0x31464345 // "ECF1"
	headerSize     = 64
	slotSize       = 8
	entryOff       = headerSize + guest.MaxSlots*slotSize
	instanceStride = 48
	widerStride    = 80 // with the fields that ABI 1.1 added
	widestStride   = 88 // with the priority

	flagUnchanged = 1 << 0 // the instances and strings are those that this guest got last
	flagTooLong   = 1 << 4 // an attribute was too long, and is absent

	slotAbsent  = 0xffffffff // as an offset
	slotNumeric = 0xfffffffe // as a length: the offset is the value itself
)

// Flags of an instance in the frame.
const instanceTLS = 1

// These are the actions of a verdict, and its flags.
const (
	actPass   = 0
	actMask32 = 1
	actMask   = 2
	actOrder  = 3
	actEdit   = 4 // of ec_rewrite only
	actDeny   = 5
	actError  = 255

	verdictCacheable = 1
	verdictFinal     = 2
	verdictFirst     = 4 // for a mask: the instances that are not in it follow the others
)

// These limits of filters are fixed. No operator can change them.
const (
	inCap        = 64 << 10 // bytes of a frame
	outCap       = 16 << 10 // bytes that a guest may write
	arenaSize    = inCap + outCap
	arenaLeast   = 1024 // an arena must not begin below this address, where null pointers lead
	maxInstances = 1024 // instances in an arena
	maxAttr      = 16 << 10
	maxAddr      = 64                 // bytes of an IP address as text
	maxEntry     = 60<<10 - 2*maxAddr // bytes of a record in a frame, with everything before it
	usualEntry   = inCap - 2*maxAttr  // a larger one goes into a room if the guest has one, so that long attributes fit
	maxReason    = 1 << 10
	maxRoom      = 8 << 20 // bytes of a record in a room, see room.go
	maxDocument  = 1 << 20 // bytes of a document that a guest may rewrite, before and after
	editSize     = 16
)
