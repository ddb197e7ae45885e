name: geese
profile: geese

flags:
  send_anonymous_usage_stats: false

seeds:
  geese:
    birds:
      +primary_key: ring
      +column_types: {mass_kg: "numeric(4,2)"}

models:
  geese:
    +persist_docs: {relation: true, columns: true}
