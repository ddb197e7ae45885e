snapshots:
  - name: whereabouts
    description: Each site that a bird was last seen at, with the period.
    relation: ref('last_seen')
    config:
      unique_key: ring
      strategy: timestamp
      updated_at: seen_at
