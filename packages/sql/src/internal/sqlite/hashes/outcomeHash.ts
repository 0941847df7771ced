/**
 * A running hash of every command's outcome and of every content sample, since format version 2.
 *
 * The hash is stored with the applied index and travels in snapshots, so a difference between members remains until
 * the database is rebuilt. It is chained per command, so it does not depend on batch boundaries. It leaves out error
 * messages, which differ between SQLite versions.
 */
import { hash } from "node:crypto"
import { digest } from "../../statements/protocol/resultDigest.ts"
import type { Outcome, Reply, Request } from "../../statements/protocol/statement.ts"
import type { AppliedIndex } from "../connection/appliedIndex.ts"
import type { SqliteConnection } from "../connection/sqliteConnection.ts"

export class OutcomeHash {
  readonly #connection: SqliteConnection
  readonly #appliedIndex: AppliedIndex
  #committed: string
  /** The outcomes and samples of the open SQLite transaction. */
  #pending: Array<string> = []
  /** The number of rows that each statement of the current command has changed. */
  #changes = ""
  #lastChanges: (() => unknown) | undefined

  constructor(connection: SqliteConnection, appliedIndex: AppliedIndex) {
    this.#connection = connection
    this.#appliedIndex = appliedIndex
    this.#committed = appliedIndex.outcomes
  }

  /** The hash after the last applied command. Empty at format version 1. */
  get value(): string {
    return this.#committed
  }

  beginCommand(): void {
    this.#changes = ""
  }

  /** Must be called directly after each statement of a command. */
  afterStatement({ sql }: Request, outcome: Outcome): void {
    const connection = this.#connection
    if (connection.version === 1 || "rejection" in outcome || connection.kindOf(sql) !== "change") return
    if (this.#lastChanges === undefined) {
      const statement = connection.database.prepare("SELECT changes()")
      // Optimization: Node builds an array in a fifth of the time that it needs for a record.
      statement.setReturnArrays(true)
      this.#lastChanges = () => statement.get()?.[0]
    }
    this.#changes += ` ${this.#lastChanges()}`
  }

  /** `written` is the hash of the rows that the command wrote, if it was computed. */
  endCommand(reply: Reply, written = ""): void {
    if (this.#connection.version === 1) return
    if ("conflict" in reply) this.#pending.push("conflict")
    else if ("rejection" in reply) this.#pending.push(`rejected ${reply.rejection.errcode}`)
    else this.#pending.push(`${reply.resultSets.map((each) => digest(each, 2)).join()};${this.#changes};${written}`)
  }

  /** Replaces the outcome of the last command, whose commit has failed. */
  amend(reply: Reply): void {
    this.#pending.pop()
    this.endCommand(reply)
  }

  addSample(sample: string): void {
    if (this.#connection.version >= 2) this.#pending.push(`sample ${sample}`)
  }

  /**
   * Writes the applied index with the new hash. Call it in the SQLite transaction, and call `settle` after the commit.
   */
  persist(): void {
    this.#appliedIndex.outcomes = this.#pending.reduce(
      (before, each) => hash("sha256", `${before} ${each}`, "base64url").slice(0, 22),
      this.#committed
    )
    this.#appliedIndex.persist()
  }

  settle(): void {
    this.#committed = this.#appliedIndex.outcomes
    this.rollBack()
  }

  rollBack(): void {
    this.#appliedIndex.outcomes = this.#committed
    if (this.#pending.length > 0) this.#pending = []
  }
}
