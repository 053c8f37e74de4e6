// The filter of docs/extend/plugins-tutorial.md. Times are unsigned, so it adds to the earlier
// time rather than subtract that from the later one.
import { Verdict, call, filter, keep } from "./pdk/as/edgecache";
export { ec_abi, ec_arena, ec_filter, ec_init, ec_room, edgecache_abi_v1 } from "./pdk/as/edgecache";

filter((): bool => true, decide);

function decide(): Verdict {
  keep.clear();
  for (let i: u32 = 0; i < call.count; i++) {
    const at = call.at(i);
    if (call.now >= at.registered + 30000 || at.hasTag("stable")) keep.add(i);
  }
  return keep.verdict();
}
