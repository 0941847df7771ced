/** The writes of a callback's other attempts, indexed so that a retry finds the counterpart of each of its own. */
import { clausesOf, rowsOf, type TableKeys } from "../../statements/parsing/writtenRows.ts"
import { Groups } from "./groups.ts"
import { markUndone } from "./undoneWrites.ts"
import { type Change, fingerprintOf, markStale, type Write } from "./write.ts"

/** Identifies the rows that a statement changes, and the columns that it assigns in them. */
const targetOf = ({ request, table }: Change, keys: TableKeys) => {
  const clauses = clausesOf(request)
  const rows = rowsOf(clauses, keys)
  if (rows === undefined) return undefined
  return { rows: `${table} ${rows}`, cells: `${table} ${rows} ${[...clauses.assignments.keys()].toSorted().join()}` }
}

export class EarlierWrites {
  readonly #all: ReadonlyArray<Write>
  #indexed = 0
  readonly #settled = new Set<Write>()
  readonly #byFingerprint = new Groups<Write>()
  readonly #byTable = new Groups<Write>()
  readonly #intactByTable = new Groups<Write>()
  /** A statement enters the last two indexes only when a retry needs them, because they depend on the table's keys. */
  readonly #awaitingKeys = new Groups<readonly [Write, Change]>()
  readonly #byCells = new Groups<Write>()
  readonly #rows = new Set<string>()

  constructor(all: ReadonlyArray<Write>) {
    this.#all = all
  }

  /** Whether the write may have happened, and this attempt has not made, replayed or replaced it. */
  readonly isDue = (write: Write): boolean => !write.isVoid && !this.#settled.has(write)

  settle(write: Write): void {
    this.#settled.add(write)
  }

  /** Indexes the new writes. A branch of a failed attempt may still add some during the retry. */
  catchUp(): void {
    const added = this.#all.slice(this.#indexed).filter(this.isDue)
    this.#indexed = this.#all.length
    markUndone(added)
    for (const write of added) {
      this.#byFingerprint.add(fingerprintOf(write), write)
      for (const change of write.changes) {
        this.#byTable.add(change.table, write)
        this.#intactByTable.add(change.table, write)
        this.#awaitingKeys.add(change.table, [write, change])
      }
    }
  }

  hasDue(table: string): boolean {
    return this.#byTable.first(table, this.isDue) !== undefined
  }

  identicalTo(write: Write): Write | undefined {
    return this.#byFingerprint.first(fingerprintOf(write), this.isDue)
  }

  /** Whether an earlier write changed the same rows, and the first due write that assigned the same columns there. */
  match(change: Change, keys: TableKeys): { readonly isKnown: boolean; readonly write?: Write | undefined } {
    for (const [write, earlier] of this.#awaitingKeys.take(change.table)) {
      const target = targetOf(earlier, keys)
      if (target === undefined) continue
      this.#rows.add(target.rows)
      this.#byCells.add(target.cells, write)
    }
    const target = targetOf(change, keys)
    if (target === undefined) return { isKnown: false }
    return { isKnown: this.#rows.has(target.rows), write: this.#byCells.first(target.cells, this.isDue) }
  }

  /** Notes that the retry changes a table, which may undo the writes to it that are still due. */
  overtake(table: string): void {
    for (const write of this.#intactByTable.take(table)) if (this.isDue(write)) markStale(write)
  }
}
