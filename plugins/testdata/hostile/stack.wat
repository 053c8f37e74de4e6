;; The first global is a stack pointer, and the stack has the first MiB, as LLVM's linker lays it out.
;; ec_filter takes that many bytes of it. With 0, it reads beyond its memory instead.
  (global $sp (mut i32) (i32.const 0x100000))
  (memory (export "memory") 17 256)
  (data (i32.const 0x100000) "data")
  (func (export "ec_init") (result i32) i32.const 0)
  (func (export "ec_arena") (param i32) (result i32) i32.const 0x100400)
  (func (export "ec_filter") (param $n i32) (result i64)
    (if (i32.eqz (local.get $n)) (then (drop (i32.load (i32.const -8)))))
    (global.set $sp (i32.sub (global.get $sp) (local.get $n)))
    (i32.store8 (global.get $sp) (i32.const 1))
    (global.set $sp (i32.add (global.get $sp) (local.get $n)))
    i64.const 0)
