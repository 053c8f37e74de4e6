// zone: instances in the client's zone first, or only those.
//
// Configuration: {"strict": true} drops the others, even if that leaves none;
// otherwise they follow.
import { CACHEABLE, Verdict, call, config, error, filter, keep } from "../../../pdk/as/edgecache";
export { ec_abi, ec_arena, ec_filter, ec_init, ec_room, edgecache_abi_v1 } from "../../../pdk/as/edgecache";

// The manifest's needs.
const ZONE = 0;

let strict = false;

filter(start, decide);

function start(): bool {
  const value = config("/strict");
  strict = value == "true";
  if (value === null || strict || value == "false") return true;
  error("strict: true or false expected");
  return false;
}

function decide(): Verdict {
  const place = call.place(ZONE);
  if (place == 0) keep.clear();
  else keep.zone(place);
  return (strict ? keep.verdict() : keep.first()) | CACHEABLE;
}
