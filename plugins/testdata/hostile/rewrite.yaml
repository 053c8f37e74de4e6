name: rewrite
kind: filter
abi: "1.2"
needs: {headers: [x-edits]}
may: [drop, rewrite]
limits: {memory_pages: 256, fuel: 150000}
