/**
 * Finds the rollback of a nested transaction that undoes more than its own writes. Fibers share a transaction, so a
 * write of an outer level may run inside the savepoint. That write cannot wait, because the nested transaction may be
 * waiting for it. All calls come in the order in which the statements run.
 */
export const undoneWrite = "the rollback of a nested transaction has also undone a concurrent write, so the whole " +
  "transaction fails. Wait for a nested transaction before you run other writes"

export class NestedWrites {
  /** The latest savepoint of each name. */
  readonly #savepoints = new Map<string, { readonly depth: number; hasOuterWrite: boolean }>()

  /** Notes the savepoint of a nested transaction, whose code runs at `depth`. */
  onSavepoint(name: string, depth: number): void {
    this.#savepoints.set(name, { depth, hasOuterWrite: false })
  }

  /** Notes a successful write by code at `depth`. */
  onWrite(depth: number): void {
    for (const each of this.#savepoints.values()) each.hasOuterWrite ||= depth < each.depth
  }

  hasOuterWrite(name: string): boolean {
    return this.#savepoints.get(name)?.hasOuterWrite === true
  }
}
