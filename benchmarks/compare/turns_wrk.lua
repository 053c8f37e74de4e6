-- The optional arguments are a file of values, their length, and a path. wrk then puts one value after the
-- other in the place of {}, which is in the path or in a header. All values have the same length, so the
-- load's core does no more than cut them out. If the path is empty, each value is a whole request.

function init(args)
  if not args[1] then
    return
  end
  local values, width, at = assert(io.open(args[1])):read("*a"), tonumber(args[2]), 0
  local before, after = (args[3] == "" and "{}" or wrk.format("GET", args[3])):match("^(.-){}(.*)$")
  request = function()
    local value = values:sub(at + 1, at + width)
    at = (at + width) % #values
    return before .. value .. after
  end
end

function done(summary)
  local e = summary.errors
  io.write(string.format("counted %.0f %.0f %.0f\n", summary.requests, summary.bytes, e.connect + e.read + e.write + e.status + e.timeout))
end
