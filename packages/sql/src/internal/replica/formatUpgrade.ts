/**
 * Upgrades the database to format version 2 once all members support it. See `database/formatVersion.ts`.
 *
 * An older member stops applying at the first version 2 command, so it never diverges. To avoid that stall, a node
 * proposes the upgrade only if every member has announced support in its peer metadata. There is one exception: if the
 * cluster has never had a command, the node does not wait for members that have never connected.
 */
import type { Raft } from "effect-raft/Raft"
import { Busy, type Fatal, type NotLeader, type Unknown } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import type { Database } from "../database/database.ts"
import { encodeV2 } from "../protocol/commandCodec.ts"
import type { FormatVersion } from "../protocol/statement.ts"
import { orBusy } from "../transactions/optimisticExecution.ts"
import { Pending } from "../workers/applyPipeline.ts"
import type { Call } from "../workers/calls.ts"

const [attribute, countersAttribute] = ["sql-format", "sql-counters"]

/** The peer metadata that announces the newest formats that this node supports. */
export const attributes = { [attribute]: "2", [countersAttribute]: "2" }

/**
 * In milliseconds: the delay between checks of the members' support, and the delay before a retry if the stored data
 * prevented the upgrade.
 */
const [pollInterval, rejectedDelay] = [1000, 60_000] as const

export interface FormatUpgrade {
  /** The version in which to encode commands. It can lag behind the database, and it never decreases. */
  readonly version: FormatVersion
  /**
   * Upgrades the database if all members support that. Run it before a statement. If it fails, the statement has not
   * run.
   */
  readonly ensure: Effect.Effect<void, NotLeader | Busy | Fatal>
}

/** A `FormatUpgrade` that stays at one version. */
export const fixed = (version: FormatVersion): FormatUpgrade => ({ version, ensure: Effect.void })

type Node = Pick<Raft["Service"], "peers" | "propose" | "read" | "status">

/** Whether the other members announce version 2 in the attribute `name`. Witnesses apply no commands. */
const supportOf = ({ peers, status }: Node, name = attribute): Effect.Effect<"all" | "unknown" | "lacking"> =>
  Effect.zipWith(status, peers, ({ id, members }, peers) => {
    const others = members.filter((member) => member.id !== id && member.isWitness !== true)
    const known = peers.filter((peer) => others.some((member) => member.id === peer.id))
    if (!known.every((peer) => Number(peer.attributes[name]) >= 2)) return "lacking"
    return members.length > 0 && others.every((member) => known.some((peer) => peer.id === member.id))
      ? "all"
      : "unknown"
  })

/** Whether all members can apply a statement with `restoresCounters`. */
export const supportsCounters = (raft: Node): Effect.Effect<boolean> =>
  Effect.map(supportOf(raft, countersAttribute), (support) => support === "all")

/** Converts `Unknown` to `Busy`: the upgrade may have happened, but the statement that waits for it did not. */
const unknownAsBusy = ({ reason = "the format upgrade has no outcome yet" }: Unknown) =>
  Effect.fail(new Busy({ kind: "Unavailable", retryAfter: 100, reason }))

class Upgrader implements FormatUpgrade {
  version: FormatVersion = 1
  readonly #raft: Node
  readonly #call: Call<Database>
  /** Whether the data prevented the last upgrade. Statements then keep version 1 until the next background attempt. */
  #isRejected = false

  constructor(raft: Node, call: Call<Database>) {
    this.#raft = raft
    this.#call = call
  }

  readonly ensure = Effect.suspend(() =>
    this.version === 2 || this.#isRejected
      ? Effect.void
      : Effect.catchTag(this.#beforeStatement, "Unknown", unknownAsBusy)
  )

  /** Checks until the database is upgraded. An empty database is upgraded by its first statement instead. */
  readonly run: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    while (this.version === 1) {
      this.#isRejected = false
      yield* Effect.ignore(Effect.gen({ self: this }, function*() {
        const { isEmpty, version } = yield* this.#refresh
        if (version === 1 && !isEmpty && (yield* supportOf(this.#raft)) === "all") yield* this.#propose
      }))
      if (this.version === 1) yield* Effect.sleep(this.#isRejected ? rejectedDelay : pollInterval)
    }
  })

  readonly #refresh = Effect.map(orBusy(Effect.suspend(() => this.#call("format"))), (format) => {
    if (format.version === 2) this.version = 2
    return format
  })

  readonly #beforeStatement = Effect.gen({ self: this }, function*() {
    const support = yield* supportOf(this.#raft)
    if (support === "lacking") return
    const local = yield* this.#refresh
    if (local.version === 2) return
    if (support === "all") return yield* this.#propose
    if (!local.isEmpty) return
    // The database may be empty only because this node is behind.
    yield* this.#raft.read(undefined, {})
    if ((yield* this.#refresh).isEmpty && (yield* supportOf(this.#raft)) !== "lacking") yield* this.#propose
  })

  readonly #propose = Effect.gen({ self: this }, function*() {
    const sent = yield* this.#raft.propose(encodeV2({ kind: "upgrade" }))
    const reply = sent instanceof Pending ? yield* orBusy(sent.reply) : sent
    if ((yield* this.#refresh).version === 2) return
    this.#isRejected = true
    yield* Effect.logWarning("the database cannot be upgraded to format version 2, and keeps version 1", reply)
  })
}

/** Starts checking for the upgrade in the background. */
export const make = Effect.fnUntraced(function*(raft: Node, call: Call<Database>) {
  const upgrader = new Upgrader(raft, call)
  yield* Effect.forkScoped(upgrader.run)
  const upgrade: FormatUpgrade = upgrader
  return upgrade
})
