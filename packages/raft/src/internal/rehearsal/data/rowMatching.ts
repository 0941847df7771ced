/** Finds out which row of a migrated collection is which stored row. */
import { isObject } from "../../schema/ast/shape.ts"
import type { Row } from "../values/rows.ts"
import * as Values from "../values/values.ts"
import { type Collection, fieldIn, fieldsOf } from "./stateParts.ts"
import type { StepScope } from "./stepScope.ts"

/** A stored row, and what it has become. */
export type Match = readonly [was: Row | undefined, is: Row | undefined]

type Identify = (row: Row) => unknown

type Identities = readonly [stored: Identify, migrated: Identify]

const hasKeys = ({ kind }: Collection): boolean => kind === "Map" || kind === "Record"

const byKey = ({ key: ast }: Collection): Identify => ([key]) => isObject(key) ? Values.textOf([ast, key]) : key

/** Identifies a row by the fields that both versions have, apart from those that a step targets. */
const byContent = (from: Collection, to: Collection, scope: StepScope): Identities => {
  const stored = fieldsOf(from.row)
  const migrated = fieldsOf(to.row)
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
  [identifyStored, identifyMigrated]: Identities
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

/** Each pair of identities matches the rows that the earlier ones have left over. */
function* matchInTurn(
  from: Collection,
  to: Collection,
  ...identities: ReadonlyArray<Identities>
): Generator<Match, void> {
  let others: readonly [ReadonlyArray<Row>, ReadonlyArray<Row>] = [from.entries, to.entries]
  for (const each of identities) others = yield* matchBy(others, each)
  const [lost, added] = others
  for (const row of lost) yield [row, undefined]
  for (const row of added) yield [undefined, row]
}

/**
 * Matches the rows of a step that only moves and drops rows, or returns undefined. If a step lowers the keys "ann" and
 * "Ann", the key "ann" may get the other row, and a match by key would take the surviving row for the lost one.
 */
const matchUnchanged = (
  from: Collection,
  to: Collection,
  [stored, migrated]: Identities
): ReadonlyArray<Match> | undefined => {
  const withKey = (collection: Collection, content: Identify): Identify => (row) =>
    JSON.stringify([Values.textOf([collection.key, row[0]]), content(row)])
  const all = [...matchInTurn(from, to, [withKey(from, stored), withKey(to, migrated)], [stored, migrated])]
  return all.every(([was]) => was !== undefined) ? all : undefined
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
  const content = byContent(from, to, scope)
  if (!hasKeys(from) || !hasKeys(to)) return yield* matchInTurn(from, to, content)
  const unchanged = to.entries.length < from.entries.length ? matchUnchanged(from, to, content) : undefined
  yield* unchanged ?? matchInTurn(from, to, [byKey(from), byKey(to)], content)
}

/** Whether a row has got another key. A position in an array or set is no key. */
export const isMoved = (from: Collection, was: Row, to: Collection, is: Row): boolean =>
  hasKeys(from) !== hasKeys(to) || (hasKeys(from) && byKey(from)(was) !== byKey(to)(is))
