models:
  - name: sightings
    description: One row for each report of a ringed bird.
    columns:
      - name: ring
        description: The number on the bird's ring.
        data_tests:
          - not_null
          - relationships:
              arguments: {to: ref('birds'), field: ring}
  - name: last_seen
    description: The latest sighting of each bird.
  - name: monthly_counts
    description: The number of sightings by month and site.
  - name: journeys
    description: The countries that each bird has visited, in order.
    columns:
      - name: ring
        data_tests: [unique]
  - name: migrants
    description: The birds that were seen on more than one day.

unit_tests:
  - name: residents_are_left_out
    model: migrants
    given:
      - input: ref('journeys')
        rows:
          - {name: Akka, days: 41}
          - {name: Bodil, days: 0}
    expect:
      rows:
        - {name: Akka}
