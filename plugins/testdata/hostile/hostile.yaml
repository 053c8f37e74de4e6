name: hostile
version: 0.0.1
kind: filter
abi: "1.0"
may: [drop, reorder, deny]
limits: {memory_pages: 256, fuel: 150000}
