/**
 * Upgrades the database to the newest format version that all members support. See `database/formatVersion.ts`.
 *
 * An older member stops applying at the first command of a newer version, so it never diverges. To avoid that stall, a
 * node proposes the upgrade only if every member has announced support in its peer metadata. There is one exception: if
 * the cluster has never had a command, the node does not wait for members that have never connected.
 */
import type { Raft } from "effect-raft/Raft"
import { Busy, type Fatal, type NotLeader, type Unknown } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import type { Scope } from "effect/Scope"
import type { Database } from "../database/database.ts"
import type { FailedUpgrade } from "../database/upgradeAttempts.ts"
import { encodeUpgrade } from "../protocol/commandCodec.ts"
import type { FormatVersion } from "../protocol/statement.ts"
import { orBusy } from "../transactions/optimisticExecution.ts"
import { Pending } from "../workers/applyPipeline.ts"
import type { Call } from "../workers/calls.ts"
import type { StuckApply } from "../workers/stuckApply.ts"

const attribute = "sql-format"

const newest = 4

/** The peer metadata that announces the newest format version that this node supports. */
export const attributes = { [attribute]: `${newest}` }

/** The interval at which the node checks the members' versions, in milliseconds. */
const pollInterval = 1000

/**
 * The delay before the next attempt, in milliseconds. It is chosen so that failed attempts block writes for about 0.1%
 * of the time. An operator who has skipped the upgrade gets an hour to drop the index that stalled it.
 */
const retryDelay = ({ millis }: FailedUpgrade): number =>
  millis === undefined ? 3_600_000 : Math.max(60_000, 1000 * millis)

const advice = "After version 1, unixepoch() returns an INTEGER. CAST(unixepoch(...) AS REAL) keeps the old values " +
  "in an index or table. Recreate a table inside Sql.withoutForeignKeys."

export interface FormatUpgrade {
  /** The version in which to encode commands. It can lag behind the database, and it never decreases. */
  readonly version: 1 | 2
  /**
   * Upgrades the database if all members support that. Run it before a statement. If it fails, the statement has not
   * run.
   */
  readonly ensure: Effect.Effect<void, NotLeader | Busy | Fatal>
}

/** A `FormatUpgrade` that stays at one version. */
export const fixed = (version: 1 | 2): FormatUpgrade => ({ version, ensure: Effect.void })

type Node = Pick<Raft["Service"], "peers" | "propose" | "read" | "status">

/**
 * The newest version that every connected member supports, and whether all other members have connected. Witnesses are
 * ignored, because they apply no commands.
 */
const supportOf = ({ peers, status }: Node): Effect.Effect<{ version: FormatVersion; isComplete: boolean }> =>
  Effect.zipWith(status, peers, ({ id, members }, peers) => {
    const others = members.filter((member) => member.id !== id && member.isWitness !== true)
    const known = peers.filter((peer) => others.some((member) => member.id === peer.id))
    const supports = (version: number) => known.every((peer) => Number(peer.attributes[attribute]) >= version)
    return {
      version: ([newest, 3, 2] as const).find(supports) ?? 1,
      isComplete: members.length > 0 && others.every((member) => known.some((peer) => peer.id === member.id))
    }
  })

/** Converts `Unknown` to `Busy`: the upgrade may have happened, but the statement that waits for it did not. */
const unknownAsBusy = ({ reason = "the format upgrade has no outcome yet" }: Unknown) =>
  Effect.fail(new Busy({ kind: "Unavailable", retryAfter: 100, reason }))

class Upgrader implements FormatUpgrade {
  /** The database's version, as last read. */
  #stored: FormatVersion = 1
  readonly #raft: Node
  readonly #call: Call<Database>
  readonly #scope: Scope
  /** The log index of the last failed upgrade, from any member. After a failure, only `run` retries. */
  #failedIndex = 0
  /** The time left until the next attempt, in milliseconds. */
  #delay = 0
  /** The last proposal. Concurrent statements share it, because each upgrade entry could rebuild the indexes again. */
  #attempt: Fiber.Fiber<void, NotLeader | Busy | Fatal | Unknown> | undefined

  constructor(raft: Node, call: Call<Database>, scope: Scope) {
    this.#scope = scope
    this.#raft = raft
    this.#call = call
  }

  get version(): 1 | 2 {
    return this.#stored === 1 ? 1 : 2
  }

  readonly ensure = Effect.suspend(() =>
    this.#stored === newest || this.#failedIndex > 0
      ? Effect.void
      : Effect.catchTag(this.#beforeStatement, "Unknown", unknownAsBusy)
  )

  /**
   * Polls the members' versions and upgrades when they allow it. An empty database is upgraded by its first statement
   * instead.
   */
  readonly run: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    while (this.#stored < newest) {
      yield* Effect.ignore(Effect.gen({ self: this }, function*() {
        const { isEmpty } = yield* this.#refresh
        const { isComplete, version } = yield* supportOf(this.#raft)
        if (!isEmpty && isComplete) yield* this.#upgradeTo(version)
      }))
      if (this.#stored < newest) yield* Effect.sleep(pollInterval)
      this.#delay = Math.max(0, this.#delay - pollInterval)
    }
  })

  readonly #refresh = Effect.tap(orBusy(Effect.suspend(() => this.#call("format"))), ({ failedUpgrade, version }) => {
    if (version > this.#stored) this.#stored = version
    if (failedUpgrade === undefined || failedUpgrade.index <= this.#failedIndex) return Effect.void
    this.#failedIndex = failedUpgrade.index
    this.#delay = retryDelay(failedUpgrade)
    return Effect.logWarning(
      `the database cannot be upgraded to a newer format, and keeps version ${this.#stored}: ${failedUpgrade.message}.`,
      ...this.#stored === 1 ? [advice] : [],
      `The upgrade is retried in ${Math.round(this.#delay / 60_000)} min, or when a node restarts`
    )
  })

  readonly #beforeStatement = Effect.gen({ self: this }, function*() {
    const { isComplete, version } = yield* supportOf(this.#raft)
    // Until all members have connected, only an empty database may upgrade. An empty database is always at version 1.
    if (version <= this.#stored || !isComplete && this.#stored > 1) return
    const local = yield* this.#refresh
    if (isComplete) return yield* this.#upgradeTo(version)
    if (!local.isEmpty) return
    // Catch up and check again, because the database may be empty only on this node.
    yield* this.#raft.read(undefined, {})
    if ((yield* this.#refresh).isEmpty) yield* this.#upgradeTo((yield* supportOf(this.#raft)).version)
  })

  readonly #upgradeTo = (version: FormatVersion) => Effect.gen({ self: this }, function*() {
    if (version === 1 || version <= this.#stored || this.#delay > 0) return
    if (this.#attempt === undefined || this.#attempt.pollUnsafe() !== undefined) {
      this.#attempt = yield* Effect.forkIn(this.#propose(version), this.#scope)
    }
    const exit = yield* Fiber.await(this.#attempt)
    // Only a shutdown interrupts the attempt. The caller's own request then reports the shutdown.
    if (!Exit.hasInterrupts(exit)) yield* exit
  })

  readonly #propose = (version: 2 | 3 | 4) => Effect.gen({ self: this }, function*() {
    const sent = yield* this.#raft.propose(encodeUpgrade(version))
    if (sent instanceof Pending) yield* orBusy(sent.reply)
    yield* this.#refresh
  })
}

/**
 * Keeps an operator's skip command from upgrading a version 1 database, which would bypass `database/upgradeCheck.ts`.
 * The skip still upgrades if a peer announces version 2 or 3, because such a peer supports no other kind of skip. This
 * loop needs its own fiber, because a stuck entry blocks `Upgrader.run`.
 */
const chooseSkipVersion = Effect.fnUntraced(function*({ peers }: Node, format: FormatUpgrade, stuck: StuckApply) {
  while (format.version === 1) {
    stuck.mayKeepVersion1 = !(yield* peers).some((peer) => ["2", "3"].includes(peer.attributes[attribute] ?? ""))
    yield* Effect.sleep(pollInterval)
  }
  stuck.mayKeepVersion1 = false
})

/** Starts checking for the upgrade in the background. */
export const make = Effect.fnUntraced(function*(raft: Node, call: Call<Database>, stuck?: StuckApply) {
  const upgrader = new Upgrader(raft, call, yield* Effect.scope)
  yield* Effect.forkScoped(upgrader.run)
  if (stuck !== undefined) yield* Effect.forkScoped(chooseSkipVersion(raft, upgrader, stuck))
  const upgrade: FormatUpgrade = upgrader
  return upgrade
})
