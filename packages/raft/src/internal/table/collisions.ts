/** Lets a rehearsal see the rows that `Table.fromIterable` overwrites. The table alone looks like a filter's result. */
import type * as SchemaAST from "effect/SchemaAST"
import * as PackageCopies from "../../shared/PackageCopies.ts"
import { compare, type Key } from "../sortedMap/keyOrder.ts"

export interface Collisions {
  /** The number of overwritten rows. */
  readonly count: number
  /** A key that repeats, with its schema. */
  readonly key: readonly [ast: SchemaAST.AST, key: unknown]
}

interface Watch {
  current?: { found?: Collisions } | undefined
}

/** A migration may call another copy of the package than the one that rehearses it. */
const watchOf = (): Watch => PackageCopies.stateOf<Watch>(globalThis, "tableCollisions", () => ({}))

const repeatedKeyIn = (rows: ReadonlyArray<readonly [Key, unknown]>): Key | undefined =>
  rows.map(([key]) => key).toSorted(compare)
    .find((key, at, sorted) => at > 0 && compare(sorted[at - 1] ?? key, key) === 0)

/** Records that a table has kept only `size` of these rows. Does nothing outside `watch`. */
export const record = (table: SchemaAST.AST, rows: ReadonlyArray<readonly [Key, unknown]>, size: number): void => {
  const { current } = watchOf()
  if (current === undefined) return
  const keyAst = (table._tag === "Declaration" ? table.typeParameters[0] : undefined) ?? table
  const { count, key } = current.found ?? { count: 0, key: [keyAst, repeatedKeyIn(rows)] }
  current.found = { count: count + rows.length - size, key }
}

/** `run` must be synchronous, so that no other code is watched. */
export const watch = <A>(run: () => A): readonly [result: A, collisions: Collisions | undefined] => {
  const shared = watchOf()
  const outer: Watch["current"] = shared.current
  const own: { found?: Collisions } = {}
  shared.current = own
  try {
    return [run(), own.found]
  } finally {
    shared.current = outer
  }
}
