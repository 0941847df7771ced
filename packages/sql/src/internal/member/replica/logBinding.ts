/** Binds the database to the node's log when the log is opened. See `sqlite/files/ownership.ts`. */
import type * as Part from "effect-raft/Part"
import * as StateFiles from "effect-raft/shared/StateFiles"
import { Failed, Foreign, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { statSync } from "node:fs"
import { abandoned, decide, type Decision } from "../../sqlite/files/ownership.ts"
import type { Category } from "../../sqlite/files/setAside.ts"
import { logSetAside } from "./logSetAside.ts"
import type { Replica } from "./replica.ts"

/**
 * Handles an unreadable file at the path that the log has recorded. The file is probably the log's database, but that
 * cannot be proven.
 */
const forUnreadable: Decision = { action: "setAside", category: "orphaned", reason: "it is corrupt" }

export class LogBinding implements Part.Disk {
  readonly #file: string
  readonly #replica: Pick<Replica, "call" | "health" | "onReplaced">
  #log = 0
  /** Whether the file had content at startup. */
  hadContent = false

  constructor(file: string, replica: Pick<Replica, "call" | "health" | "onReplaced">) {
    this.#file = file
    this.#replica = replica
  }

  readonly bind = (log: Part.Log): Effect.Effect<void, StorageError> =>
    Effect.catchDefect(
      this.#bind(log),
      (cause) => Effect.fail(new StorageError({ reason: new Failed({ operation: "open", path: this.#file, cause }) }))
    )

  readonly position = Effect.suspend(() => this.#replica.call("position"))

  readonly reset = Effect.gen({ self: this }, function*() {
    yield* this.#setAside("orphaned", abandoned)
    yield* this.#replica.call("bindToDisk", this.#log)
    this.#replica.onReplaced()
  })

  readonly #bind = Effect.fnUntraced({ self: this }, function*({ id, loaded, node }: Part.Log) {
    this.#log = id
    const { call, health } = this.#replica
    const { found, hasStrayJournal } = yield* call("inspect")
    const wasOwn = health !== undefined && StateFiles.pathsIn(loaded.alarms).includes(health.file)
    const decision = wasOwn && found.kind === "foreign" && found.isUnreadable
      ? forUnreadable
      : decide(found, loaded, node)
    const isCorrupt = decision === forUnreadable || found.kind === "replica" && found.isCorrupt
    // A missing file raises no alarm, because operators move a file away to have it rebuilt.
    const isTruncated = wasOwn && statSync(health.file, { throwIfNoEntry: false })?.size === 0
    if (isTruncated || decision.action === "setAside" && isCorrupt) health?.onCorruptAtStart()
    if (decision.action === "reject") {
      const expected = `${node}. The file was not changed. ${decision.advice}`
      return yield* new StorageError({ reason: new Foreign({ path: this.#file, found: decision.found, expected }) })
    }
    if (decision.action === "setAside") yield* this.#setAside(decision.category, decision.reason)
    else if (hasStrayJournal) yield* this.#setAside("orphaned", "only its -wal file was left")
    // A file that was truncated or set aside also triggers the divergence check, because a database that is rebuilt
    // from the node's own log may diverge again.
    this.hadContent = (yield* call("bindToDisk", id)) || isTruncated || decision.action === "setAside"
  })

  #setAside(category: Category, reason: string): Effect.Effect<void> {
    return Effect.flatMap(
      this.#replica.call("setAside", category),
      (paths) => Effect.forEach(paths, (path) => logSetAside(path, category, reason), { discard: true })
    )
  }
}
