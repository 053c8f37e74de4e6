// These are the answers of the node's API, as docs/openapi.yaml describes them.

export interface Lookups { hits: number; stale: number; misses: number; negative: number; errors: number }

export interface Feed {
  name: string; state: string; last_ok?: string; last_error?: string;
  delay_ms: number; changes: number; skipped: number; lost: number;
}

export interface Mirror {
  name: string; listen: string; requests: Record<string, number>; passed: Record<string, number>; missing_vary?: string[];
  fetches?: Record<string, number>; stranger_banned?: boolean; credential_headers?: string[]; changing_headers?: string[]; advised_profile?: string;
  service?: string; servers?: { address: string; state: string; busy: number; requests: number; last_error?: string }[];
}

export interface Unsynced { because: string; clients_get: string; remedy: string }

export interface Fault { kind: string; subject?: string; cause?: string; text: string; remedy?: string }

export interface Outage { of: string; name?: string; what: string; clients_get: string; remedy: string; reasons: string[] }

export interface Status {
  node: string; version: string; uptime_ms: number; ready: boolean; degraded: string[]; faults?: Fault[]; synced: boolean; unsynced?: Unsynced;
  requests?: Record<string, Record<string, number>>;
  memory: { entries: number; bytes: number; limit: number };
  copies?: { settled: boolean; queued: number; without_room: number };
  store?: { state: string; bytes: number; limit: number; entries: number; journal: number; error?: string };
  outages?: Outage[]; lookups: Lookups; feeds?: Feed[]; mirrors?: Mirror[]; parent?: Parent; leaves?: { connected: number; synced: number; limit: number };
}

export interface CoverageGroup { cause: string; text: string; unanswered: number; misses: number; example?: string; remedy?: string }

export interface Coverage {
  registry: string; summary: string; reads: number; answered: number; absent: number; lasts_ms: number; groups: CoverageGroup[];
  too_few?: number; uncounted?: CoverageGroup[]; requests?: number;
  names?: { held: number; listed: number; estimated?: boolean; remedy?: string };
}

export interface Parent {
  connected: boolean; name?: string; address?: string; version?: string; chain?: string[]; token?: string;
  since_ms: number; round_trip_ms: number; delay_ms: number; outbox?: number; problem?: string;
}

export interface Totals { leaves: number; synced: number; problems: number; versions?: Record<string, number>; plugins?: PluginGroup[]; tell_plugins?: number; lost?: number; refused?: number }

export interface PluginGroup { plugin: string; runs: string; from?: string; sequence?: number; state: string; error?: string; leaves: number; names: string[] }

export interface PluginVersion { node: string; plugin?: string; runs?: string; from?: string; sequence?: number; error?: string }

export interface Leaf {
  id: string; name: string; parent: string; depth: number; address: string; token: string; zone?: string; version: string;
  synced: boolean; problems?: string[]; connected_ms: number; round_trip_ms: number; delay_ms: number; below?: Totals;
}

export interface FleetMember extends Member { below: Totals }

export interface Fleet { members: FleetMember[] | null; totals: Totals; leaves: Leaf[] | null; next?: string; missing?: string[]; lost?: LostLeaf[]; awaited?: LostLeaf[]; refused?: RefusedLeaf[] }

export interface LostLeaf { id: string; name: string; parent: string; address: string; last_seen: string; behind: number; reason: string; forget: string; command?: string }

export interface RefusedLeaf { name: string; parent: string; address: string; known: boolean; since: string; reason: string; remedy: string }

export interface Member {
  id?: string; name: string; state: string; address: string; zone: string; version: string; certificates?: string[];
  synced: boolean; lag: number; delay_ms: number; problem?: string; warning?: boolean;
  duties?: { registries?: Duty[]; feeds?: Duty[]; draining?: boolean };
}

export interface Duty { name: string; reaches: boolean; follows: boolean; shared: boolean; trouble?: string }

export interface Registry {
  name: string; type: string; kind: string; state: string; breaker: string; watch: { live: number; owner: string };
  services: number; last_ok?: string; last_error?: string; next_try?: string;
  calls: number; failures: number; left_out: number; flaws?: string[];
}

export interface Plugin {
  name: string; kind: string; plugin: string; state: string; breaker: string; error?: string; last_failure?: string;
  calls: number; memoized: number; skipped: number; failures: Record<string, number>; latency_us: number;
  instances: number; memory: number;
}

export interface ServiceHistory {
  registry: string; minutes: { at: string; changed: number; healthy: number }[];
  freezes: { id: string; prefix?: string; service?: string; at: string; until: string; healthy: number }[];
}

export interface History {
  step_ms: number; until: string;
  hits: number[]; stale: number[]; misses: number[]; negative: number[]; errors: number[]; passed: number[];
  calls?: number; latency?: number[];
}

export interface Entry {
  name: string; registry: string; state: string; tier: string;
  age_ms: number; ttl_ms: number; index: number; bytes: number; hits: number;
  frozen?: boolean; url?: string; variant?: string; owner?: string; summary?: Summary; account?: Account;
}

export interface Summary { health: string; instances: number; healthy: number; tags?: string[]; more_tags?: boolean }

export interface FoundEntries { entries: Entry[]; matching: number; total: number; complete: boolean; bare?: boolean }

/** What the node holds of a name in one registry. */
export interface Account { registry?: string; because?: string; owner?: string; fresh?: Bound; served?: Bound; error?: string }

export interface Explanation { outcome: string; details: string[]; registries: Account[] }

export interface Bound { until: string; left_ms: number; source?: string }

export interface Instance {
  id?: string; address?: string; port?: number; protocol?: string; url?: string; health?: string; weight?: number;
  zone?: string; node?: string; version?: string; tags?: string[]; metadata?: Record<string, string>;
}

export interface Service {
  age_ms: number; stale: boolean; name: string; registry: string; kind: string; revision?: string; index: number;
  instances?: Instance[]; metadata?: Record<string, string>; tags?: string[];
  versions?: { version: string; status?: string; labels?: string[] }[];
}

/** What a client reads in one way: either a service, or all names with a prefix. */
export interface Reader {
  address: string; token?: string; way: string; registry?: string; service?: string; prefix?: string;
  per_second: number; waiting: number;
}

export interface ReadCounts { reads: number; cached: number; errors: number }

export interface BusyClient extends ReadCounts { address: string; token?: string; way: string }

export interface BusyKey extends ReadCounts { registry: string; name: string }

export interface BusiestReads { reads: number; exact: boolean; clients: BusyClient[]; keys: BusyKey[] }

export interface Readers { readers: Reader[]; complete: boolean; elapsed_ms: number }

export interface Confirmation {
  id: string; members: number; confirmed: string[]; fenced: string[]; pending: string[]; elapsed_ms: number;
  matched?: number; hint?: Hint; advice?: string; refused?: string; covered?: Covered[];
}

export interface Covered { registry: string; host?: string; url?: string; prefix?: string }

export interface Hint { text: string; instead?: { name?: string; url?: string; prefix?: string; registry?: string; all?: boolean } }

export interface Report {
  id: string; elapsed_ms: number; running: boolean;
  services: { name: string; registry: string; result: string; elapsed_ms: number; error?: string }[];
}

/** What may have changed, from the watch with view=names. */
export interface Notice {
  name?: string; url?: string; prefix?: string; host?: string; tag?: string; registry?: string; mode?: string; index?: number;
  by?: { node?: string; id?: string; cause?: string };
}

/** A notice with the time at which it came; lost: some before it did not come. */
export interface Change extends Notice { key: number; at: number; lost?: boolean }

/** The fields of a request that selects services. */
export interface Selection {
  services?: { name: string; registry?: string }[]; urls?: string[]; tags?: string[]; prefixes?: string[]; registry?: string; all?: boolean;
}
