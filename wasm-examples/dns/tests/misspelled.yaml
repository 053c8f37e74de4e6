config: {zone: 1}
init: "config: zone: unknown; one of query, addresses expected"
