/**
 * Binds the database to the node's log when the log is opened. See `files/ownership.ts`.
 *
 * A database can be ahead of its log: a leader applies entries that only its followers have fsynced, and a disk can
 * lose the end of its log. Usually the same entries arrive again. After a disaster recovery other entries take their
 * indexes, so the state machine does nothing until the committed log shows which of the two has happened.
 */
import { LogPosition } from "effect-raft/engine"
import type { Raft } from "effect-raft/Raft"
import type { StateMachine } from "effect-raft/StateMachine"
import { Failed, Foreign, type Loaded, type Storage, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Position } from "../database/appliedIndex.ts"
import { abandoned, decide } from "../files/ownership.ts"
import { type Category, maxReplaced } from "../files/setAside.ts"
import type { Replica } from "./replica.ts"

/** The interval at which the log is checked for the database's last command, in milliseconds. */
const pollInterval = 20

export const logSetAside = (path: string, category: Category, reason: string): Effect.Effect<void> =>
  Effect.logWarning(
    `the database was moved to ${path}, because ${reason}. ${
      category === "orphaned"
        ? "It may be the only copy of some writes: delete it once you no longer need it"
        : `The node keeps the newest ${maxReplaced} such files`
    }`
  )

interface Node extends Pick<Raft["Service"], "outcomeOf" | "summary"> {}

/** Waits until the committed log shows whether it contains `position`. */
const isCommitted = Effect.fnUntraced(
  function*(raft: Node, position: Position) {
    /** An entry of a later term at a lower index. If it commits, `position` never will. */
    let rival: Position | undefined
    while (true) {
      const outcome = yield* raft.outcomeOf(position)
      const { last } = yield* raft.summary
      // A snapshot covers the index and replaces the database. Only a disaster recovery can have dropped the entry.
      if (outcome === "Unknown") return LogPosition.epochOf(last.term) === LogPosition.epochOf(position.term)
      if (outcome !== "InProgress") return outcome === "Committed"
      const ofRival = rival && (yield* raft.outcomeOf(rival))
      if (ofRival === "Committed") return false
      if (ofRival !== "InProgress") rival = last.term > position.term && last.index < position.index ? last : undefined
      yield* Effect.sleep(pollInterval)
    }
  }
)

export class LogBinding {
  readonly #file: string
  readonly #replica: Pick<Replica, "call" | "onReplaced">
  readonly #isConfirmed = Latch.makeUnsafe(true)
  #unconfirmed: { readonly position: Position; readonly disk: number } | undefined
  /** Whether the file had content at startup. */
  hadContent = false

  constructor(file: string, replica: Pick<Replica, "call" | "onReplaced">) {
    this.#file = file
    this.#replica = replica
  }

  /** Wraps `Storage`, so that opening it also checks and binds the database. */
  storage(storage: Storage["Service"]): Storage["Service"] {
    const failed = (cause: unknown) =>
      Effect.fail(new StorageError({ reason: new Failed({ operation: "open", path: this.#file, cause }) }))
    return {
      ...storage,
      open: (identity) =>
        Effect.tap(storage.open(identity), (loaded) => Effect.catchDefect(this.#bind(identity.node, loaded), failed))
    }
  }

  /** Wraps the state machine, so that it waits until the log has confirmed the database's history. */
  guard(machine: StateMachine["Service"]): StateMachine["Service"] {
    const guarded = <A, E>(run: () => Effect.Effect<A, E>) =>
      this.#isConfirmed.isOpen() ? run() : this.#isConfirmed.whenOpen(Effect.suspend(run))
    return {
      ...machine,
      apply: (commands) => guarded(() => machine.apply(commands)),
      read: (query, applied, now) => guarded(() => machine.read(query, applied, now)),
      snapshot: this.#isConfirmed.whenOpen(machine.snapshot),
      restore: (snapshot) => guarded(() => machine.restore(snapshot))
    }
  }

  /** Run this once the node has started. It keeps the database, or sets it aside. */
  readonly confirm = Effect.fnUntraced({ self: this }, function*(raft: Node) {
    if (this.#unconfirmed === undefined) return
    const { disk, position } = this.#unconfirmed
    yield* Effect.logInfo(`the database has applied entry ${position.index}, and waits until the log confirms it`)
    if (!(yield* isCommitted(raft, position))) {
      yield* this.#setAside("orphaned", abandoned)
      yield* this.#replica.call("bindToDisk", disk)
      this.#replica.onReplaced()
    }
    this.#isConfirmed.openUnsafe()
  }, Effect.tapDefect((defect) => Effect.logError("the database cannot be set aside: restart this node", defect)))

  readonly #bind = Effect.fnUntraced({ self: this }, function*(node: string, loaded: Loaded) {
    const { call } = this.#replica
    const { found, hasStrayJournal } = yield* call("inspect")
    const decision = decide(found, loaded)
    if (decision.action === "reject") {
      const expected = `${node}. The file was not changed. ${decision.advice}`
      return yield* new StorageError({ reason: new Foreign({ path: this.#file, found: decision.found, expected }) })
    }
    if (decision.action === "setAside") yield* this.#setAside(decision.category, decision.reason)
    else if (hasStrayJournal) yield* this.#setAside("orphaned", "only its -wal file was left")
    if (decision.action === "confirm") {
      this.#unconfirmed = { position: decision.position, disk: loaded.incarnation }
      this.#isConfirmed.closeUnsafe()
    }
    // A database that is rebuilt from the node's own log may diverge again, so it is compared too.
    this.hadContent = (yield* call("bindToDisk", loaded.incarnation)) || decision.action === "setAside"
  })

  #setAside(category: Category, reason: string): Effect.Effect<void> {
    return Effect.flatMap(
      this.#replica.call("setAside", category),
      (paths) => Effect.forEach(paths, (path) => logSetAside(path, category, reason), { discard: true })
    )
  }
}
