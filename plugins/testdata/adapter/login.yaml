name: echo
kind: adapter
abi: "1.0"
