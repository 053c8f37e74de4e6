package protocol

import (
	"encoding/binary"
	"errors"

	"github.com/edgecache/edgecache/internal/netio/wire"
)

// The binary form of records, in journals and frames, and of the members on
// disk. The first byte is the version.
//
//	record  = version, origin, epoch, seq (8 bytes each), mode (1 byte), rest
//	change  = a record of mode 0x20 whose rest is a member
//	member  = id, entry, bits (1 in, 2 out, 4 expelled, 8 key), name, address
//	members = version, list of members
//
// The header of a record and the fields of a change stay as they are, and newer
// versions add fields behind them. Package registry defines the rest of an
// invalidation.
const (
	recordVersion  = 1
	membersVersion = 1

	modeMembers = 0x20 // stands where an invalidation has its mode

	recordHeader = 1 + 3*8 + 1
)

const (
	bitIn = 1 << iota
	bitOut
	bitExpelled
	bitKey
)

// AppendChange appends the record of a member's change, in its binary form. The
// member's strings must not exceed 1 KiB.
func AppendChange(dst []byte, id RecordID, m Member) []byte {
	dst = appendEpochID(append(dst, recordVersion), id.EpochID)
	dst = binary.BigEndian.AppendUint64(dst, id.Seq)
	return appendMember(append(dst, modeMembers), m)
}

// ParseRecord reads the part of a record that the protocol needs. The record
// keeps raw as its Raw, so nobody may change raw afterwards. Everything else is
// a copy.
func ParseRecord(raw []byte) (Record, error) {
	if len(raw) < recordHeader || raw[0] == 0 {
		return Record{}, errors.New("record: version, origin, epoch, seq and mode expected first")
	}
	d := decode(raw)
	d.Byte()
	r := Record{ID: RecordID{EpochID: d.epochID(), Seq: d.Uint64()}, Raw: raw}
	if r.ID.Seq == 0 || r.ID.Seq > mostSeq {
		d.Fail("sequence %d, 1 to %d expected", r.ID.Seq, uint64(mostSeq))
	}
	if d.Byte() == modeMembers {
		m := d.member()
		r.Change = &m
	}
	if d.Err != nil {
		return Record{}, d.Failed("record " + r.ID.String())
	}
	return r, nil
}

// AppendMembers appends the form in which members are kept on disk. Their
// strings must not exceed 1 KiB.
func AppendMembers(dst []byte, list []Member) []byte {
	return appendMembers(append(dst, membersVersion), list)
}

// ParseMembers reads what AppendMembers wrote. The result does not refer to
// data.
func ParseMembers(data []byte) ([]Member, error) {
	d := decode(data)
	if version := d.Byte(); version != membersVersion {
		d.Fail("version %d, only version %d is known", version, membersVersion)
	}
	list := d.members()
	if d.Left() > 0 {
		d.Fail("%d bytes follow the end", d.Left())
	}
	if d.Err != nil {
		return nil, d.Failed("members")
	}
	return list, nil
}

func appendMembers(dst []byte, list []Member) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, m := range list {
		dst = appendMember(dst, m)
	}
	return dst
}

func (d *decoder) members() []Member {
	n := d.Count("members", leastMember)
	if n == 0 {
		return nil
	}
	list := make([]Member, n)
	for i := range list {
		list[i] = d.member()
	}
	return list
}

func appendMember(dst []byte, m Member) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(m.ID))
	dst = binary.AppendUvarint(dst, m.Entry)
	dst = append(dst, bit(bitIn, m.In)|bit(bitOut, m.Out)|bit(bitExpelled, m.Expelled)|bit(bitKey, m.Key))
	dst = wire.AppendText(dst, m.Name)
	return wire.AppendText(dst, m.Address)
}

func (d *decoder) member() Member {
	m := Member{ID: NodeID(d.Uint64()), Entry: d.Uvarint()}
	bits := d.Byte()
	m.In, m.Out = bits&bitIn != 0, bits&(bitOut|bitExpelled) != 0
	m.Expelled, m.Key = bits&bitExpelled != 0, bits&bitKey != 0
	m.Name, m.Address = d.text(), d.text()
	return m
}
