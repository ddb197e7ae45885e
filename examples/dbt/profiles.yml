geese:
  target: dev
  outputs:
    dev:
      type: skein
      host: "{{ env_var('SKEIN_ADDR', '127.0.0.1:8815') }}"
      schema: geese
      threads: 4
      numeric_rules: postgresql
