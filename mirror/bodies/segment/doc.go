// Package segment keeps many short items in few files, because to create a file costs more than to write a page.
// A [Log] only appends, opens, drops and reclaims. Its caller knows the items by their ids, checks their bytes, and
// decides which of them go.
//
// # Format
//
// A directory has segments and one table. A segment is named by a random number, as eight hexadecimal digits. It
// has only the bytes of its items, each at a multiple of [Block]. No byte is ever overwritten or moved.
//
// The file "table" has an entry of 40 bytes for each item, in no order. Numbers are little-endian.
//
//	the id                                16 bytes
//	the number of the segment              4 bytes
//	the offset in it                       4 bytes
//	the size                               4 bytes
//	the time of the last use, in Unix ns   8 bytes
//	the CRC-32C of all that                4 bytes
//
// An entry is free if its checksum is wrong, as that of zeros is, or if its segment is gone. A start reads only the table.
//
// # Crashes
//
// No write waits for the device, so a power cut may leave any part of the last ones. An entry without its bytes fails the
// caller's check. Bytes without an entry are erased, see [Log.DropUnlisted]. An entry never names the bytes of another item,
// because each process appends only to segments that it has created, under new numbers.
//
// # Reclaiming
//
// A segment without items is deleted. In the others, each run of dropped items becomes a hole. So items leave in the
// caller's order, nothing is copied, and a full disk needs no room to free some.
//
// A socket holds the pages of an item for as long as its peer does not read, also after sendfile has returned and after the process
// has ended. A hole takes whole folios out of the page cache, and leaves their bytes alone. But it zeroes its part of a
// folio that lies across its edge. So if an item may have been sent, a hole is only made once the kernel shows that
// there is no such folio. Until then the item waits, and its space counts as taken.
//
// Only ext4 and XFS on Linux get new segments, and only if a hole of one [Block] frees that. Any other file system may still have
// segments of an earlier process. They leave one at a time: the caller moves the items away, see [Log.Leaving].
package segment
