databaseChangeLog:
  - changeSet:
      id: growers
      author: test
      changes:
        - createTable:
            tableName: grower
            remarks: Those who deliver
            columns:
              - column: {name: id, type: bigint, autoIncrement: true, constraints: {primaryKey: true}}
              - column: {name: name, type: varchar(40), remarks: In full, constraints: {nullable: false, unique: true}}
              - column: {name: active, type: boolean, defaultValueBoolean: true}
              - column: {name: joined, type: datetime, defaultValueComputed: now()}
              - column: {name: region, type: varchar(8), defaultValue: north}
              - column: {name: token, type: uuid}
              - column: {name: notes, type: clob}
  - changeSet:
      id: tag
      author: test
      changes:
        - tagDatabase: {tag: first}
  - changeSet:
      id: crates
      author: test
      preConditions:
        - tableExists: {tableName: grower}
        - columnExists: {tableName: grower, columnName: name}
        - primaryKeyExists: {tableName: grower}
        - not: [sequenceExists: {sequenceName: label}]
      changes:
        - createSequence: {sequenceName: label, startValue: 100, incrementBy: 5}
        - createTable:
            tableName: crate
            columns:
              - column: {name: id, type: serial}
              - column: {name: grower, type: bigint}
              - column: {name: label, type: bigint, defaultValueSequenceNext: label}
              - column: {name: kg, type: "decimal(7,2)", defaultValueNumeric: 0}
              - column: {name: picked, type: date, defaultValueDate: "2020-09-01"}
              - column: {name: sold, type: timestamp with time zone}
              - column: {name: grade, type: char(2)}
              - column: {name: sugar, type: double}
              - column: {name: photo, type: bytea}
              - column: {name: extra, type: jsonb}
              - column: {name: tags, type: "text[]"}
        - addPrimaryKey: {tableName: crate, columnNames: id, constraintName: crate_key}
        - addUniqueConstraint: {tableName: crate, columnNames: "grower, label", constraintName: one_label}
        - addForeignKeyConstraint:
            {constraintName: by_grower, baseTableName: crate, baseColumnNames: grower, referencedTableName: grower, referencedColumnNames: id, onDelete: CASCADE}
        - createIndex: {indexName: newest, tableName: crate, columns: [column: {name: picked, descending: true}, column: {name: kg}]}
        - createSequence: {sequenceName: invoice, maxValue: 999, cycle: true}
  - changeSet:
      id: rows
      author: test
      preConditions:
        - indexExists: {indexName: newest}
        - foreignKeyConstraintExists: {foreignKeyName: by_grower, foreignKeyTableName: crate}
      changes:
        - insert: {tableName: grower, columns: [column: {name: name, value: Ada}]}
        - sql: "INSERT INTO crate (grower, kg) SELECT id, 12.5 FROM grower"
      rollback:
        - delete: {tableName: grower}
  - changeSet:
      id: changes
      author: test
      changes:
        - addColumn: {tableName: grower, columns: [column: {name: acres, type: int}]}
        - addNotNullConstraint: {tableName: grower, columnName: acres, defaultNullValue: "1"}
        - renameColumn: {tableName: grower, oldColumnName: notes, newColumnName: story}
        - createView: {viewName: harvest, selectQuery: "SELECT name, kg FROM grower JOIN crate ON crate.grower = grower.id"}
