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
import { Findings } from "./findings.ts"
import * as Rows from "./rows.ts"
import type { ServicePair } from "./servicePair.ts"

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

const checkIndex = ({ index, keyAst, path, rows }: StoredIndex, service: string, findings: Findings): void => {
  const owners = new Map<string, Key>()
  for (const [key, row] of rows) {
    try {
      const positions = positionsOf(index, key, row)
      for (const position of index.isUnique ? positions : []) {
        const text = JSON.stringify(position.slice(0, -1).map((part) => `${typeof part} ${part}`))
        const owner = owners.get(text)
        owners.set(text, key)
        if (owner === undefined) continue
        findings.add({
          kind: "Duplicates",
          service,
          summary: `the unique index ${index.name} of ${path} has duplicates`,
          example: () => `the rows at the keys ${findings.key([keyAst, owner])} and ${findings.key([keyAst, key])}`,
          advice: "Remove the duplicates with a command first, or return undefined for them from the index function"
        })
      }
    } catch (error) {
      findings.add({
        kind: "IndexThrows",
        service,
        summary: `the index ${index.name} of ${path} throws for stored rows`,
        example: () => `at the key ${findings.key([keyAst, key])}: ${findings.quote(lineOf(error))}`,
        advice: "Correct the index function, so that it accepts every stored row. It may return undefined to omit a row"
      })
    }
  }
}

const problemsOf = ({ id, service, state }: Slot, { secrets }: Findings) => {
  const [{ ast }, findings] = [service.described.state, new Findings()]
  findings.secrets = secrets
  for (const each of indexesIn(ast, state, "state")) checkIndex(each, id, findings)
  for (const { path, reason, rows } of withoutPauses(InvalidRows.find(ast, state))) {
    const place = ["state", ...path].join(".")
    findings.add({
      kind: "InvalidRows",
      service: id,
      summary: rows ? `stored rows of ${place} fail a check` : `the stored value of ${place} fails a check`,
      count: rows?.count ?? 1,
      example: () => findings.quote(rows ? `at the key ${rows.key}: ${reason}` : reason),
      advice: "Relax the check until a command or a migration has corrected the data"
    })
  }
  return findings.problems
}

/** What the deployed release has to the same extent is no problem of the deploy. */
export const check = ({ id, next, old }: ServicePair, findings: Findings): void => {
  const problems = problemsOf(next, findings)
  const known = problems.length === 0 ? [] : problemsOf(old, findings)
  for (const problem of problems) {
    if (known.some(({ count, summary }) => summary === problem.summary && count >= problem.count)) {
      findings.note(`${id}: ${problem.summary} in the deployed version too, which does not count as a problem.`)
    } else findings.add({ ...problem, example: () => problem.example })
  }
}
