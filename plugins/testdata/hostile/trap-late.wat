  (memory (export "memory") 2 256)
  (func (export "ec_init") (result i32) i32.const 0)
  (func (export "ec_arena") (param i32) (result i32) i32.const 1024)
  ;; Like a panic in Go, it needs more than the fuel of a call to reach its trap.
  (func (export "ec_filter") (param i32) (result i64) (local $n i32)
    (loop (br_if 0 (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 1))) (i32.const 50000))))
    unreachable)
