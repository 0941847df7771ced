/** Decides whether a retry may commit although it has left out writes that earlier attempts made. */
import { clausesOf, rowsOf, type TableKeys } from "../../statements/parsing/writtenRows.ts"
import type { Change, Course, Place, Write } from "./write.ts"

type Schemas = ReadonlyMap<string, TableKeys>

/** The rows of a write without conditions are "". The column "" stands for the existence of a row. */
const cellsOf = ({ kind, request, table }: Change, schemas: Schemas) => {
  const keys = schemas.get(table)
  if (keys === undefined) return undefined
  const clauses = clausesOf(request)
  const columns = [...clauses.assignments.keys(), ...clauses.isInsert || kind === "delete" ? [""] : []]
  return { rows: rowsOf(clauses, keys), columns }
}

/** The omitted writes that the retry has not overwritten, as it does when it sets "failed" back to "running". */
const remainingOf = (writes: ReadonlyArray<Write>, isOmitted: (write: Write) => boolean, schemas: Schemas) => {
  const overwritten = new Set<string>()
  const isOverwritten = (change: Change) => {
    const cells = cellsOf(change, schemas)
    return cells?.rows !== undefined && (change.kind === "overwrite" || change.kind === "delete") &&
      cells.columns.every((column) => overwritten.has(`${change.table} ${cells.rows} ${column}`))
  }
  const remaining = new Set<Write>()
  for (const write of writes.toReversed()) {
    if (isOmitted(write) && !write.changes.every(isOverwritten)) remaining.add(write)
    if (isOmitted(write) || write.hasMissed) continue
    for (const change of write.changes.filter(({ isIdempotent }) => isIdempotent)) {
      const { columns = [], rows } = cellsOf(change, schemas) ?? {}
      for (const column of columns) for (const each of [rows, ""]) overwritten.add(`${change.table} ${each} ${column}`)
    }
  }
  return remaining
}

/** Whether the place is past the statement at which the attempt threw. In that attempt, this is a `catch` block. */
const isPastFailure = (place: Place, { hasThrown, statements }: Course) => hasThrown && place.statements >= statements

/** Whether a later attempt wrote where the earlier one had passed, so that a guest is both booked and waitlisted. */
const isOtherBranch = (kept: Place, omitted: Place) =>
  kept.attempt !== omitted.attempt && kept.position > omitted.position && !isPastFailure(kept, omitted.attempt)

/** `writes` holds the writes of all attempts that may have happened, in the order of their execution. */
export const canLeaveOut = (
  writes: ReadonlyArray<Write>,
  isOmitted: (write: Write) => boolean,
  hasRead: (table: string) => boolean,
  schemas: Schemas
): boolean => {
  const kept = writes.filter((write) => !isOmitted(write))
  if (kept.length === 0 || kept.length === writes.length) return true
  const firstOfEachAttempt = [...new Map(kept.toReversed().map(({ place }) => [place.attempt, place])).values()]
  // For each table with a kept write before the current one, whether all of those writes were idempotent.
  const written = new Map<string, boolean>()
  // The retry has looked for a missing row, and found the one that the earlier attempt created.
  const isFoundDone = ({ changes, place }: Write) =>
    !isPastFailure(place, place.attempt) && !firstOfEachAttempt.some((first) => isOtherBranch(first, place)) &&
    changes.every(({ kind, table }) =>
      hasRead(table) && (!written.has(table) || kind === "append" && written.get(table))
    )
  const remaining = remainingOf(writes, isOmitted, schemas)
  for (const write of writes.toSorted((one, other) => one.place.position - other.place.position)) {
    if (remaining.has(write) && !isFoundDone(write)) return false
    if (isOmitted(write)) continue
    for (const { isIdempotent, table } of write.changes) {
      written.set(table, isIdempotent && written.get(table) !== false)
    }
  }
  return true
}
