/** Follows the nesting of savepoints through a sequence of statements. */
import { isDigestOfError } from "../protocol/resultDigest.ts"
import { finalNameOf, tokensOf } from "./scanner.ts"
import type { TransactionControl } from "./script.ts"
import { kindOf } from "./statementKind.ts"

interface Statement {
  readonly sql: string
  readonly control?: TransactionControl | undefined
  readonly resultDigest?: string | undefined
}

/**
 * The stack of open savepoints. Each stores the caller's state at the time it was created. A `BEGIN` is a savepoint
 * without a name.
 */
export class Savepoints<A> {
  readonly #open: Array<{ readonly name: string | undefined; readonly saved: A }> = []
  /** Whether a statement has referred to a savepoint that was not open. */
  hasUnmatched = false

  get depth(): number {
    return this.#open.length
  }

  /**
   * If the statement releases or rolls back to a savepoint, returns the statement's first keyword and the state that
   * the savepoint stored.
   */
  observe(statement: Statement, current: A): { readonly verb: string; readonly saved: A } | undefined {
    const { control, resultDigest, sql } = statement
    if (control === undefined && kindOf(sql) !== "savepoint" || isDigestOfError(resultDigest)) return undefined
    const verb = tokensOf(sql)[0]?.word ?? ""
    const name = control === undefined ? finalNameOf(sql) : undefined
    if (verb === "begin" || verb === "savepoint") return void this.#open.push({ name, saved: current })
    const depth = this.#open.findLastIndex((each) => each.name === name)
    const target = this.#open[depth]
    this.hasUnmatched ||= target === undefined
    if (target === undefined) return undefined
    this.#open.length = verb === "rollback" && name !== undefined ? depth + 1 : depth
    return { verb, saved: target.saved }
  }
}

interface Nesting {
  /** The offsets of the statements that a later statement rolls back. */
  readonly rolledBack: ReadonlySet<number>
  /** Maps the offset of each outermost `SAVEPOINT` to the offset of its `RELEASE`. */
  readonly releases: ReadonlyMap<number, number>
  /** Whether the statements release all of their own savepoints, and refer to no other savepoint. */
  readonly isBalanced: boolean
}

export const nestingOf = (statements: ReadonlyArray<Statement>): Nesting => {
  const rolledBack = new Set<number>()
  const releases = new Map<number, number>()
  const savepoints = new Savepoints<{ readonly start: number; from: number }>()
  for (const [at, statement] of statements.entries()) {
    const ended = savepoints.observe(statement, { start: at, from: at })
    if (ended?.verb === "rollback") { while (ended.saved.from < at) rolledBack.add(ended.saved.from++) }
    if (ended?.verb === "release" && savepoints.depth === 0) releases.set(ended.saved.start, at)
  }
  return { releases, rolledBack, isBalanced: savepoints.depth === 0 && !savepoints.hasUnmatched }
}
