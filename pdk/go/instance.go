package edgecache

import (
	"iter"
	"unsafe"
)

// Health is the health of an instance.
type Health uint8

// The values of Health, as the registry reports them.
const (
	Unknown Health = iota
	Passing
	Warning
	Draining
	Critical
	Maintenance
)

// An Instance is one of the instances that the answer would have. Strings that
// it does not have are empty.
type Instance struct {
	idHash        uint64
	zoneHash      uint32
	weight        uint32
	address       uint32
	addressLength uint16
	port          uint16
	health        Health
	flags         uint8
	versionLength uint16
	meta          uint32
	zone          uint32
	zoneLength    uint16
	idLength      uint16
	id            uint32
	version       uint32
}

// Same reports whether two texts are equal, as == does. It is faster for texts
// of one record: the host writes equal ones only once, so mostly their
// addresses are equal, too.
func Same(a, b string) bool {
	return len(a) == len(b) && (unsafe.StringData(a) == unsafe.StringData(b) || a == b)
}

// IDHash returns the 64-bit FNV-1a hash of the id.
func (in *Instance) IDHash() uint64 { return in.idHash }

// ZoneHash returns the 32-bit FNV-1a hash of the zone. Two zones may have the
// same hash.
func (in *Instance) ZoneHash() uint32 { return in.zoneHash }

// Weight returns the instance's share of the load, relative to the others, in
// hundredths.
func (in *Instance) Weight() uint32 { return in.weight }

// Port returns the port of the main endpoint.
func (in *Instance) Port() uint16 { return in.port }

// Health returns the instance's health.
func (in *Instance) Health() Health { return in.health }

// TLS reports whether the main endpoint speaks TLS.
func (in *Instance) TLS() bool { return in.flags&1 != 0 }

func (in *Instance) text(off uint32, length uint16) string { return recordText(off, uint32(length)) }

// Address returns the host name or IP address of the main endpoint.
func (in *Instance) Address() string { return in.text(in.address, in.addressLength) }

// ID returns the instance's id. No other instance of the service has the same.
func (in *Instance) ID() string { return in.text(in.id, in.idLength) }

// Zone returns the instance's zone.
func (in *Instance) Zone() string { return in.text(in.zone, in.zoneLength) }

// ZonePlace returns where the zone's text is.
func (in *Instance) ZonePlace() Place { return *(*Place)(unsafe.Pointer(&in.zone)) & placed }

// Version returns the instance's version.
func (in *Instance) Version() string { return in.text(in.version, in.versionLength) }

// more follows each Instance in the arena if the manifest has needs.instance.
// Only the fields that it names there are filled.
type more struct {
	registered               int64
	region, node             uint32
	regionLength, nodeLength uint16
	tags, tagCount           uint32
	_                        uint32
}

var nothingMore more

func (in *Instance) more() *more {
	if uintptr(arena().stride) < unsafe.Sizeof(*in)+unsafe.Sizeof(nothingMore) {
		return &nothingMore
	}
	return (*more)(unsafe.Add(unsafe.Pointer(in), unsafe.Sizeof(*in)))
}

// Registered returns when the instance was registered, in milliseconds since
// 1970 UTC, or 0 if that is not known. The manifest must have "registered" in
// needs.instance. Region, Node and Tags need their names there in the same way.
func (in *Instance) Registered() int64 { return in.more().registered }

// Region returns the instance's region.
func (in *Instance) Region() string { m := in.more(); return in.text(m.region, m.regionLength) }

// Node returns the host on which the instance runs.
func (in *Instance) Node() string { m := in.more(); return in.text(m.node, m.nodeLength) }

// Tags returns the instance's tags.
func (in *Instance) Tags() iter.Seq[string] {
	return func(yield func(string) bool) {
		m, c := in.more(), arena()
		for i := range int(m.tagCount) {
			if s := c.slot(m.tags, i); !yield(recordText(s.off, s.length)) {
				return
			}
		}
	}
}

// HasTag reports whether the instance has a tag.
func (in *Instance) HasTag(tag string) bool {
	m, c := in.more(), arena()
	for i := range int(m.tagCount) {
		if s := c.slot(m.tags, i); Same(recordText(s.off, s.length), tag) {
			return true
		}
	}
	return false
}

// Meta returns a value of the instance's metadata. key is the place of its key
// in the manifest's needs.meta. ok is false if the instance does not have the
// key.
func (in *Instance) Meta(key int) (value string, ok bool) {
	if in.meta == 0 {
		return "", false
	}
	c := arena()
	s := c.slot(in.meta, key)
	return recordText(s.off, s.length), s.off != absent
}
