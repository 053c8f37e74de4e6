# The cursor is the revision, how many keys there are, and the cluster.
config: {url: "http://etcd.test:2379"}
exchanges:
  - request: POST http://etcd.test:2379/v3/kv/range
    body: '{"key":"L3NreWRucy8=","range_end":"L3NreWRuczA=","limit":"1000"}'
    answer: '{"header":{"cluster_id":"14841639068965178418","member_id":"1","revision":"9","raft_term":"2"},"kvs":[{"key":"L3NreWRucy9sb2NhbC9hLzE=","create_revision":"2","mod_revision":"3","version":"1","value":"eyJob3N0IjoiYSJ9"},{"key":"L3NreWRucy9sb2NhbC9iLzE=","create_revision":"2","mod_revision":"3","version":"1","value":"eyJob3N0IjoiYiJ9"},{"key":"L3NreWRucy9sb2NhbC9iL2RlZXAvMQ==","create_revision":"2","mod_revision":"3","version":"1","value":"eyJob3N0IjoiYyJ9"}],"more":true,"count":"4"}'
  - request: POST http://etcd.test:2379/v3/kv/range
    body: '{"key":"L3NreWRucy9sb2NhbC9iL2RlZXAvMQA=","range_end":"L3NreWRuczA=","limit":"1000","revision":"9"}'
    answer: '{"header":{"cluster_id":"14841639068965178418","member_id":"1","revision":"10","raft_term":"2"},"kvs":[{"key":"L3NreWRucy9sb2NhbC9iL3o=","create_revision":"2","mod_revision":"3","version":"1","value":"eyJob3N0IjoieiIsInR0bCI6OX0="}],"count":"1"}'
  - request: POST http://etcd.test:2379/v3/kv/range
    body: '{"key":"L3NreWRucy8=","range_end":"L3NreWRuczA=","limit":"1000","min_mod_revision":"10","keys_only":true}'
    answer: '{"header":{"cluster_id":"14841639068965178418","member_id":"1","revision":"9","raft_term":"2"},"count":"4"}'
  - request: POST http://etcd.test:2379/v3/kv/range
    body: '{"key":"L3NreWRucy8=","range_end":"L3NreWRuczA=","limit":"1000","min_mod_revision":"10","keys_only":true}'
    answer: '{"header":{"cluster_id":"14841639068965178418","member_id":"1","revision":"12","raft_term":"2"},"kvs":[{"key":"L3NreWRucy9sb2NhbC9hLzE=","create_revision":"2","mod_revision":"11","version":"1"},{"key":"L3NreWRucy9sb2NhbC9uLzE=","create_revision":"12","mod_revision":"12","version":"1"}],"count":"5"}'
  - request: POST http://etcd.test:2379/v3/kv/range
    body: '{"key":"L3NreWRucy9sb2NhbC9hLw==","range_end":"L3NreWRucy9sb2NhbC9hMA==","limit":"1000"}'
    answer: '{"header":{"cluster_id":"14841639068965178418","member_id":"1","revision":"12","raft_term":"2"},"kvs":[{"key":"L3NreWRucy9sb2NhbC9hLzE=","create_revision":"2","mod_revision":"11","version":"1","value":"eyJob3N0IjoiYWEifQ=="}],"count":"1"}'
  - request: POST http://etcd.test:2379/v3/kv/range
    body: '{"key":"L3NreWRucy9sb2NhbC9uLw==","range_end":"L3NreWRucy9sb2NhbC9uMA==","limit":"1000"}'
    answer: '{"header":{"cluster_id":"14841639068965178418","member_id":"1","revision":"13","raft_term":"2"}}'
  - request: POST http://etcd.test:2379/v3/kv/range
    body: '{"key":"L3NreWRucy8=","range_end":"L3NreWRuczA=","limit":"1000","min_mod_revision":"13","keys_only":true}'
    answer: '{"header":{"cluster_id":"14841639068965178418","member_id":"1","revision":"14","raft_term":"2"},"count":"4"}'
  - request: POST http://etcd.test:2379/v3/kv/range
    body: '{"key":"L3NreWRucy8=","range_end":"L3NreWRuczA=","limit":"1000"}'
    answer: '{"header":{"cluster_id":"14841639068965178418","member_id":"1","revision":"15","raft_term":"2"},"kvs":[{"key":"L3NreWRucy9sb2NhbC9hLzE=","create_revision":"2","mod_revision":"3","version":"1","value":"eyJob3N0IjoiYSJ9"}],"count":"1"}'
  - request: POST http://etcd.test:2379/v3/kv/range
    body: '{"key":"L3NreWRucy8=","range_end":"L3NreWRuczA=","limit":"1000","min_mod_revision":"16","keys_only":true}'
    answer: '{"header":{"cluster_id":"1","member_id":"1","revision":"15","raft_term":"2"},"count":"1"}'
  - request: POST http://etcd.test:2379/v3/kv/range
    body: '{"key":"L3NreWRucy8=","range_end":"L3NreWRuczA=","limit":"1000"}'
    answer: '{"header":{"cluster_id":"1","member_id":"1","revision":"3","raft_term":"2"}}'
cases:
  - {name: everything, poll: "", emits: [{upsert: {name: a.local, instances: [{id: "1", address: a, priority: 10}]}}, {upsert: {name: deep.b.local, instances: [{id: "1", address: c, priority: 10}]}}, {upsert: {name: b.local, ttl_ms: 9000, instances: [{id: "1", address: b, priority: 10}, {id: z, address: z, priority: 10}]}}], cursor: "9.4.14841639068965178418", wait_ms: 5000}
  - {name: nothing, poll: "9.4.14841639068965178418", emits: [], cursor: "9.4.14841639068965178418"}
  - {name: changed, poll: "9.4.14841639068965178418", emits: [{upsert: {name: a.local, instances: [{id: "1", address: aa, priority: 10}]}}, {delete: n.local}], cursor: "12.5.14841639068965178418"}
  - {name: a key is gone, deliberate: true, poll: "12.5.14841639068965178418", emits: [{again: true}, {upsert: {name: a.local, instances: [{id: "1", address: a, priority: 10}]}}], cursor: "15.1.14841639068965178418"}
  - {name: another etcd, poll: "15.1.14841639068965178418", emits: [{again: true}], cursor: "3.0.1"}
