# Selects instances by a range of versions
name: semver
version: 1.0.0
kind: filter
abi: "1.0"
needs: {query: [v]}
may: [drop, reorder, deny]
settings: [newest_first]
