-- wrk asks for the name of rank k with a probability that is proportional to 1 / k^exponent.
-- The arguments are the path with a verb for the rank, the number of names, the exponent and a seed.
local requests, sums, names = {}, {}, 0

function init(args)
  names = tonumber(args[2])
  local exponent, sum = tonumber(args[3]), 0
  local form = wrk.format("GET", args[1])
  for rank = 1, names do
    sum = sum + rank ^ -exponent
    requests[rank], sums[rank] = form:format(rank - 1), sum
  end
  math.randomseed(tonumber(args[4]))
end

function request()
  local drawn, low, high = math.random() * sums[names], 1, names
  while low < high do
    local middle = math.floor((low + high) / 2)
    if sums[middle] < drawn then low = middle + 1 else high = middle end
  end
  return requests[low]
end
