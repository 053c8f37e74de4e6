name: touchy
kind: filter
abi: "1.2"
needs: {headers: [x-mood], attrs: [client.zone]}
may: [drop, rewrite]
