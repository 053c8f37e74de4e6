- targets:
    - 'cart-1:8080'
    - 'cart-2:8080'
  labels:
    job: cart
    env: prod
