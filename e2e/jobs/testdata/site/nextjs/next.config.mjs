// Several servers share one build, so each keeps the pages that it renders in memory.
export default { experimental: { isrFlushToDisk: false, cpus: 1 } };
