name: {{name}}
version: 0.1.0
kind: filter
abi: "1.4"
needs:
  headers: [x-tier]   # of requests: attribute 0
  meta: [tier]        # metadata of instances: value 0
  # instance: [node, region, registered, tags] has more of instances
  # record: [kind, status] has values of the record itself
may: [drop]           # and reorder, deny, rewrite
