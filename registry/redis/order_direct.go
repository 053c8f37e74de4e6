package redis

import (
	"fmt"
	"slices"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/registry"
)

// directTie ends the stamp of a write that came through no feed. It is above the
// position of every message.
const directTie = "999999999999999999999"

// unordered begins the error of a write that was made, and has no stamp.
const unordered = "UNORDERED"

// directLua runs a script that writes, and gives the key a stamp unless a condition has
// failed. The stamp has the time of the server, or that of the last write if this is
// later. Its verbs stand for the script, for whether deleting nothing is a failure, and
// for the history.
const directLua = noteLua + `
local function write() %s
end
local done = write()
if not done or (%t and done == 0) then return done end
local noted = pcall(function()
  local now, last = redis.call('TIME'), redis.call('HGET', KEYS[2], KEYS[1]) or ''
  local at = now[1] .. string.format('%%06d', now[2]) .. '000'
  if last:sub(1, 19) > at then at = last:sub(1, 19) end
  note(at .. '` + directTie + `', %s)
end)
if noted then return done end
return redis.error_reply('` + unordered + ` the time of the write cannot be stored; see docs/connect/feed-writes.md for the rights of the user')`

// plainLua runs the command in ARGV.
const plainLua = `return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))`

// OrderWith makes the direct writes of s take part in the order of another source, if
// both can write the same key. The call must come before any other use of s.
func (s *Source) OrderWith(other *Source) {
	overlap := len(s.prefixes) == 0 || slices.ContainsFunc(s.prefixes, other.covers) || slices.ContainsFunc(other.prefixes, s.covers)
	if other.order != nil && overlap && s.Shares(other) {
		s.Ordered(other.order.history)
	}
}

// direct returns the command for a write beside the feed. Without a stamp, a message
// that was sent earlier could overwrite it.
func (o *order) direct(c rueidis.Client, key string, w *registry.Write, script string, args []string) rueidis.Completed {
	script = fmt.Sprintf(directLua, script, w.IfPresent, o.seconds())
	return c.B().Eval().Script(script).Numkeys(3).Key(o.keys(key)...).Arg(args...).Build()
}
