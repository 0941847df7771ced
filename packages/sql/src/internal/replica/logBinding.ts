/** Binds the database to the node's log when the log is opened. See `files/ownership.ts`. */
import type * as Part from "effect-raft/Part"
import { Failed, Foreign, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { abandoned, decide } from "../files/ownership.ts"
import { type Category, maxReplaced } from "../files/setAside.ts"
import type { Replica } from "./replica.ts"

export const logSetAside = (path: string, category: Category, reason: string): Effect.Effect<void> =>
  Effect.logWarning(
    `the database was moved to ${path}, because ${reason}. ${
      category === "orphaned"
        ? "It may be the only copy of some writes: delete it once you no longer need it"
        : `The node keeps the newest ${maxReplaced} such files`
    }`
  )

export class LogBinding implements Part.Disk {
  readonly #file: string
  readonly #replica: Pick<Replica, "call" | "onReplaced">
  #log = 0
  /** Whether the file had content at startup. */
  hadContent = false

  constructor(file: string, replica: Pick<Replica, "call" | "onReplaced">) {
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
    const { call } = this.#replica
    const { found, hasStrayJournal } = yield* call("inspect")
    const decision = decide(found, loaded)
    if (decision.action === "reject") {
      const expected = `${node}. The file was not changed. ${decision.advice}`
      return yield* new StorageError({ reason: new Foreign({ path: this.#file, found: decision.found, expected }) })
    }
    if (decision.action === "setAside") yield* this.#setAside(decision.category, decision.reason)
    else if (hasStrayJournal) yield* this.#setAside("orphaned", "only its -wal file was left")
    // A database that is rebuilt from the node's own log may diverge again, so it is compared too.
    this.hadContent = (yield* call("bindToDisk", id)) || decision.action === "setAside"
  })

  #setAside(category: Category, reason: string): Effect.Effect<void> {
    return Effect.flatMap(
      this.#replica.call("setAside", category),
      (paths) => Effect.forEach(paths, (path) => logSetAside(path, category, reason), { discard: true })
    )
  }
}
