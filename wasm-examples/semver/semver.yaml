# Selects instances by a range of versions
name: semver
version: 1.0.0
kind: filter
abi: "1.0"
needs: {query: [v]}
may: [drop, reorder, deny]
settings: [newest_first]
limits: {memory_pages: 64, fuel_per_instance: 8000}
