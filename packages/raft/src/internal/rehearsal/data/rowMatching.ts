/** Finds out which row of a migrated collection is which stored row. */
import { isObject } from "../../schema/ast/shape.ts"
import type { Row } from "../values/rows.ts"
import * as Values from "../values/values.ts"
import { type Collection, fieldIn, fieldsOf } from "./stateParts.ts"
import type { StepScope } from "./stepScope.ts"

/** A stored row, and what it has become. */
export type Match = readonly [was: Row | undefined, is: Row | undefined]

type Identify = (row: Row) => unknown

const hasKeys = ({ kind }: Collection): boolean => kind === "Map" || kind === "Record"

const byKey = ({ key: ast }: Collection): Identify => ([key]) => isObject(key) ? Values.textOf([ast, key]) : key

/** Identifies a row by the fields that both versions have, apart from those that a step targets. */
const byContent = (from: Collection, to: Collection, scope: StepScope): readonly [Identify, Identify] => {
  const [stored, migrated] = [fieldsOf(from.row), fieldsOf(to.row)]
  if (stored === undefined || migrated === undefined) {
    return [([, row]) => Values.textOf([from.row, row]), ([, row]) => Values.textOf([to.row, row])]
  }
  const kept = [...stored].flatMap(([name, ast]) => {
    const fate = scope.fateOf(name)
    const type = migrated.get(fate.name)
    return type === undefined || fate.isTargeted ? [] : [[[name, ast], [fate.name, type]] as const]
  })
  const identify = (side: 0 | 1): Identify => ([, row]) =>
    JSON.stringify(kept.map(({ [side]: [name, ast] }) => Values.textOf([ast, fieldIn(row, name)])))
  return [identify(0), identify(1)]
}

/** Matches the rows with equal identities, and returns the other rows of each side. */
function* matchBy(
  [stored, migrated]: readonly [ReadonlyArray<Row>, ReadonlyArray<Row>],
  [identifyStored, identifyMigrated]: readonly [Identify, Identify]
): Generator<Match, readonly [ReadonlyArray<Row>, ReadonlyArray<Row>]> {
  if (stored.length === 0 || migrated.length === 0) return [stored, migrated]
  const candidates = Map.groupBy(migrated.toReversed(), identifyMigrated)
  const unmatched: Array<Row> = []
  for (const row of stored) {
    const found = candidates.get(identifyStored(row))?.pop()
    if (found === undefined) unmatched.push(row)
    else yield [row, found]
  }
  return [unmatched, [...candidates.values()].flat().toReversed()]
}

const haveSameKeys = (from: Collection, to: Collection): boolean =>
  from.kind !== "Set" && from.kind === to.kind && from.entries.length === to.entries.length &&
  from.entries.every(([key], at) => key === to.entries[at]?.[0])

/**
 * Matches rows by their keys, and the remaining ones by their content. If a step gives 8,000 rows new keys and loses
 * two, those two are therefore left over. `scope` is that of a row.
 */
export function* match(from: Collection, to: Collection, scope: StepScope): Generator<Match, void> {
  if (haveSameKeys(from, to)) {
    for (const [at, row] of from.entries.entries()) yield [row, to.entries[at]]
    return
  }
  const all = [from.entries, to.entries] as const
  const others = hasKeys(from) && hasKeys(to) ? yield* matchBy(all, [byKey(from), byKey(to)]) : all
  const [lost, added] = yield* matchBy(others, byContent(from, to, scope))
  for (const row of lost) yield [row, undefined]
  for (const row of added) yield [undefined, row]
}

/** Whether a row has got another key. A position in an array or set is no key. */
export const isMoved = (from: Collection, was: Row, to: Collection, is: Row): boolean =>
  hasKeys(from) !== hasKeys(to) || (hasKeys(from) && byKey(from)(was) !== byKey(to)(is))
