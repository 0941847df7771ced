/** Finds the writes that a later write may have undone, such as a lock that was taken and released. */
import { type Clauses, clausesOf, directionOf, spell, testedColumnsOf } from "../../statements/parsing/writtenRows.ts"
import type { Change, Write } from "./write.ts"

/** The conditions of the form `id = 1` that the write itself leaves true. */
const selectorOf = ({ assignments, equalities }: Clauses) => {
  const columns = [...equalities.keys()].filter((column) => !assignments.has(column)).toSorted()
  return { columns: columns.join(), values: columns.map((column) => equalities.get(column)).join() }
}

/** What the later writes did to one table. */
class LaterChanges {
  readonly kinds = new Set<Change["kind"]>()
  /** For each move, such as "stock down", the rows that made it: the values for each list of selecting columns. */
  readonly #moves = new Map<string, Map<string, Set<string>>>()

  add({ kind }: Change, clauses: Clauses): void {
    this.kinds.add(kind)
    const { columns, values } = selectorOf(clauses)
    for (const [column, value] of clauses.assignments) {
      const from = clauses.equalities.get(column)
      const to = spell(value)
      const transitions = from === undefined ? [] : [`to ${to}`, `from ${from} to ${to}`]
      for (const move of [directionOf(column, value), ...transitions]) {
        const rows = this.#moves.get(`${column} ${move}`) ?? new Map<string, Set<string>>()
        this.#moves.set(`${column} ${move}`, rows.set(columns, (rows.get(columns) ?? new Set<string>()).add(values)))
      }
    }
  }

  /** Whether one of the write's rows may have made the move. Only other values in the same columns rule that out. */
  hasMoved(clauses: Clauses, column: string, move: string): boolean {
    const { columns, values } = selectorOf(clauses)
    const rows = this.#moves.get(`${column} ${move}`)
    return rows !== undefined && (rows.size > 1 || (rows.get(columns)?.has(values) ?? true))
  }
}

const opposites = { up: ["down"], down: ["up"], toggle: ["toggle"], other: ["down", "toggle", "other"] }

const effectOf = ({ kind }: Change, clauses: Clauses, later: LaterChanges): Write["effect"] => {
  const assignments = [...clauses.assignments]
  // After moving rows from stage 2 to 3, and others from 1 to 2, the first write would move those others too.
  const isRefilled = assignments.some(([column, value]) => {
    const from = clauses.equalities.get(column)
    return from !== undefined && later.hasMoved(clauses, column, `to ${from}`) &&
      !later.hasMoved(clauses, column, `from ${spell(value)} to ${from}`)
  })
  if (isRefilled) return "unrepeatable"
  if (kind !== "delete" && later.kinds.has("delete")) return "stale"
  const tested = testedColumnsOf(clauses)
  // A plain assignment can run again at no risk, so it does not matter which rows the later one selected.
  if (kind === "overwrite" && tested.length === 0) return later.kinds.has("overwrite") ? "stale" : "intact"
  const isReversed = assignments.some(([column, value]) => {
    const direction = directionOf(column, value)
    const mayBeLock = direction !== "other" || tested.includes(column)
    return mayBeLock && opposites[direction].some((move) => later.hasMoved(clauses, column, move))
  })
  return isReversed ? "stale" : "intact"
}

/** Updates the `effect` of writes, which are in the order of their execution. */
export const markUndone = (writes: ReadonlyArray<Write>): void => {
  const tables = new Map<string, LaterChanges>()
  for (const write of writes.toReversed()) {
    const changes = write.changes.filter(({ kind, table }) => kind !== "append" || tables.has(table)).map((change) => {
      const later = tables.get(change.table) ?? new LaterChanges()
      tables.set(change.table, later)
      return { change, later, clauses: clausesOf(change.request) }
    })
    for (const { change, clauses, later } of changes) {
      const effect = effectOf(change, clauses, later)
      if (effect !== "intact" && write.effect !== "unrepeatable") write.effect = effect
    }
    for (const { change, clauses, later } of changes) later.add(change, clauses)
  }
}
