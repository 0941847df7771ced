/** The changes that a generated deploy makes: correct ones, and mistakes. */
import { Schema } from "effect"
import { Migration } from "effect-raft"
import { absent, type Column, columns } from "./columns.ts"
import type { Design } from "./Shop.ts"

export interface Plant {
  /** The column that it changes. Default: a random one. */
  readonly column?: Column
  readonly change: (deployed: Design, column: Column) => Design
}

/** Replaces a column in the schema and the handlers, and appends steps. */
const replace = (design: Design, old: Column, next: Partial<Column>, ...steps: Design["migrations"]): Design => ({
  ...design,
  columns: design.columns.map((each) => each.name === old.name ? { ...each, ...next } : each),
  migrations: [...design.migrations, ...steps]
})

const stepOf = ({ convert, name, schema }: Column) =>
  Migration.set(`rows.${name}`, schema, { row: { [name]: schema } }, (row) => convert(row[name]))

/** The handlers' side of `stepOf`. A step stores undefined in a `Schema.optional` field that was absent. */
const converting = ({ convert, name, write }: Column): Partial<Column> => ({
  write: (input) => {
    const value = write(input)
    return value !== absent ? convert(value) : name === "optional" ? undefined : absent
  }
})

export const converted = (design: Design, column: Column) => replace(design, column, converting(column), stepOf(column))

export const edited = (design: Design, column: Column) => replace(design, column, { write: column.edited })
const renamed = { name: "renamed" }

const added = (design: Design, compute: () => number): Design => ({
  ...design,
  columns: [...design.columns, { ...columns.price, name: "added", write: () => 0 }],
  migrations: [...design.migrations, Migration.set("rows.added", Schema.Int, {}, compute)]
})

const without = (design: Design, { name }: Column): Design => ({
  ...design,
  // The planted column is the last one, so `Patch` still writes the same other fields.
  columns: design.columns.filter((each) => each.name !== name)
})

export const correct: Readonly<Record<string, Plant>> = {
  "no change": { change: (design) => design },
  "a declared edit": {
    change: (design, column) => ({ ...edited(design, column), version: 2, previous: design.columns })
  },
  "a declared edit without `previous`": { change: (design, column) => ({ ...edited(design, column), version: 2 }) },
  "a conversion": { change: converted },
  "a conversion of an `optionalKey`": { column: columns.optionalKey, change: converted },
  "a conversion of a whole tree": { column: columns.tree, change: converted },
  "a rename": {
    change: (design, column) => replace(design, column, renamed, Migration.rename(`rows.${column.name}`, renamed.name))
  },
  "a new field": { change: (design) => added(design, () => 0) },
  "a removed field": {
    change: (design, column) => replace(without(design, column), column, {}, Migration.remove(`rows.${column.name}`))
  }
}

/** A mistake is harmless if the data never reaches it, so a rehearsal may pass. */
export const mistakes: Readonly<Record<string, Plant>> = {
  "an undeclared edit": { change: edited },
  "undefined instead of an absent field": { column: columns.optional, change: edited },
  "another order of a set": { column: columns.set, change: edited },
  "another order of a record": { column: columns.record, change: edited },
  "an edited `previous`": {
    change: (design, column) => ({ ...edited(design, column), version: 2, previous: edited(design, column).columns })
  },
  "a step without its handlers": { change: (design, column) => replace(design, column, {}, stepOf(column)) },
  "handlers without their step": { change: (design, column) => replace(design, column, converting(column)) },
  "a step that stores undefined": {
    column: columns.optional,
    change: (design, column) =>
      replace(design, column, { write: ({ text }) => text?.toUpperCase() ?? absent }, stepOf(column))
  },
  "a step for the top of a tree": {
    column: columns.tree,
    change: (design, column) =>
      replace(
        design,
        column,
        converting(column),
        Migration.set("rows.tree.size", Schema.Int, { row: { size: Schema.Int } }, ({ size }) => 2 * size)
      )
  },
  "a random step": { change: (design) => added(design, () => Math.floor(Math.random() * 1e9)) },
  "a rename without a step": { change: (design, column) => replace(design, column, renamed) },
  "a removal without a step": { change: without }
}

/** All members would convert a snapshot in the same wrong way, so equal states prove nothing about these mistakes. */
export const changedLists: Readonly<Record<string, Plant>> = {
  "a new step before the deployed one": {
    change: (design, column) => ({ ...converted(design, column), migrations: [stepOf(column), ...design.migrations] })
  },
  "a new step instead of the deployed one": {
    change: (design, column) => ({ ...converted(design, column), migrations: [stepOf(column)] })
  },
  "a deleted step": { change: (design) => ({ ...design, migrations: [] }) }
}
