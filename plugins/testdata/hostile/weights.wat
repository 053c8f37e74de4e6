  (import "edgecache_v1" "weight_set" (func $weight (param i32 i32)))
  (import "edgecache_v1" "priority_set" (func $priority (param i32 i32)))
  (memory (export "memory") 2 256)
  (func (export "ec_init") (result i32) i32.const 0)
  (func (export "ec_arena") (param i32) (result i32) i32.const 1024)
  ;; It obeys its first slot, which has a verdict, and then a position, a weight and a priority. Without
  ;; the slot, it adds the priority of the first instance to its weight, and fails for a single instance.
  (func (export "ec_filter") (param i32) (result i64) (local $at i32)
    (if (i32.eq (i32.load (i32.const 1088)) (i32.const -1)) (then
      (if (i32.eq (i32.load (i32.const 1048)) (i32.const 1)) (then unreachable))
      (local.set $at (i32.add (i32.const 1024) (i32.load (i32.const 1052))))
      (call $weight (i32.const 0) (i32.add (i32.load offset=12 (local.get $at)) (i32.load16_u offset=80 (local.get $at))))
      (return (i64.const 0x100))))
    (local.set $at (i32.add (i32.const 1024) (i32.load (i32.const 1088))))
    (call $weight (i32.load offset=8 (local.get $at)) (i32.load offset=12 (local.get $at)))
    (call $priority (i32.load offset=8 (local.get $at)) (i32.load offset=16 (local.get $at)))
    (i64.load (local.get $at)))
