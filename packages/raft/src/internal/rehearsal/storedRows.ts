/** Checks the rows of the final state against the new release's checks and indexes. */
import * as Option from "effect/Option"
import type * as SchemaAST from "effect/SchemaAST"
import { tryOr } from "../primitives/resourceErrors.ts"
import { withoutPauses } from "../primitives/withoutPauses.ts"
import { lineOf } from "../reporting/defects.ts"
import { some } from "../schema/ast/schemaAst.ts"
import { isObject } from "../schema/ast/shape.ts"
import type { Slot } from "../service/machine/slot.ts"
import type { Key } from "../sortedMap/keyOrder.ts"
import * as InvalidRows from "../state/snapshot/invalidRows.ts"
import { indexesOf } from "../table/table.ts"
import { type Index, positionsOf } from "../table/tableIndex.ts"
import type { Finding, Findings, RowFlaw } from "./finding.ts"
import type { ServicePair } from "./servicePair.ts"
import { Tally } from "./tally.ts"
import type { Printer } from "./values/printer.ts"
import * as Rows from "./values/rows.ts"

type AST = SchemaAST.AST

/**
 * Runs a synchronous restore in which each index omits the rows that it throws for, so that they can be counted.
 * Schemas and their cached codecs hold the index objects, so the functions are replaced in place.
 */
export const toleratingIndexes = <A>(ast: AST, restore: () => A): A => {
  const originals = new Map<Index, Index>()
  some(ast, (part) => {
    for (const index of indexesOf(part) ?? []) originals.set(index, { ...index })
    return false
  })
  for (const [index, original] of originals) {
    const keyOf: Index["keyOf"] = (row, key) =>
      tryOr(() => positionsOf(original, key, row).length, 0) > 0 ? original.keyOf(row, key) : undefined
    Object.assign(index, { keyOf })
  }
  try {
    return restore()
  } finally {
    for (const [index, original] of originals) Object.assign(index, original)
  }
}

interface StoredIndex {
  readonly path: string
  readonly index: Index
  readonly keyAst: AST
  readonly rows: Iterable<readonly [Key, unknown]>
}

const hasTable = (ast: AST | undefined): ast is AST =>
  ast !== undefined && some(ast, (part) => indexesOf(part) !== undefined)

function* indexesIn(ast: AST | undefined, value: unknown, path: string): Generator<StoredIndex> {
  if (ast === undefined || !isObject(value)) return
  const shape = Rows.partsOf(ast)
  for (const { name, type } of Rows.fieldsOf(shape) ?? []) {
    yield* indexesIn(type, Reflect.get(value, name), `${path}.${String(name)}`)
  }
  if (shape._tag === "Collection") {
    for (const index of shape.indexes ?? []) yield { path, index, keyAst: shape.key, rows: Object(value) }
  }
  if (shape._tag === "Union") yield* indexesIn(shape.members[shape.indexOf(value)], value, path)
  else if (shape._tag === "Option" && Option.isOption(value)) {
    yield* indexesIn(shape.value, Option.getOrUndefined(value), path)
  } else if (shape._tag === "Array" && Array.isArray(value) && hasTable(ast)) {
    for (const [at, element] of value.entries()) yield* indexesIn(shape.elements[at] ?? shape.rest, element, path)
  } else if (Rows.isKeyed(shape) && hasTable(shape.value)) {
    for (const [, row] of Rows.entriesOf(shape, value)) yield* indexesIn(shape.value, row, path)
  }
}

function* flawsOfIndex(stored: StoredIndex, service: string, printer: Printer): Generator<Finding<RowFlaw>> {
  const { index, keyAst, path, rows } = stored
  const place = { service, index: index.name, path }
  const owners = new Map<string, Key>()
  const show = (key: Key) => printer.key([keyAst, key])
  for (const [key, row] of rows) {
    try {
      const positions = positionsOf(index, key, row)
      for (const position of index.isUnique ? positions : []) {
        const text = JSON.stringify(position.slice(0, -1).map((part) => `${typeof part} ${part}`))
        const owner = owners.get(text)
        owners.set(text, key)
        if (owner === undefined) continue
        yield { _tag: "Duplicates", ...place, example: () => `the rows at the keys ${show(owner)} and ${show(key)}` }
      }
    } catch (error) {
      yield { _tag: "IndexThrows", ...place, example: () => `at the key ${show(key)}: ${printer.quote(lineOf(error))}` }
    }
  }
}

function* flawsIn({ id, service, state }: Slot, printer: Printer): Generator<Finding<RowFlaw>> {
  const { ast } = service.described.state
  for (const each of indexesIn(ast, state, "state")) yield* flawsOfIndex(each, id, printer)
  for (const { path, reason, rows } of withoutPauses(InvalidRows.find(ast, state))) {
    yield {
      _tag: "InvalidRows",
      service: id,
      path: ["state", ...path].join("."),
      hasRows: rows !== undefined,
      count: rows?.count ?? 1,
      example: () => printer.quote(rows ? `at the key ${rows.key}: ${reason}` : reason)
    }
  }
}

/** What the deployed release has to the same extent is no problem of the deploy. */
export const check = ({ next, old }: ServicePair, printer: Printer): Findings => {
  const flaws = new Tally<RowFlaw>().add(flawsIn(next, printer)).all
  const deployed = new Tally<RowFlaw>().add(flaws.length === 0 ? [] : flawsIn(old, printer))
  return flaws.map(({ count, example, fact }) =>
    deployed.countOf(fact) >= count ? { _tag: "AlsoDeployed", flaw: fact } : { ...fact, count, example: () => example }
  )
}
