/**
 * Adds the outcome hash to the divergence check, and lets the node rebuild a diverged database from another member's
 * snapshot. See `StateMachine.Repair`.
 */
import type { Raft } from "effect-raft/Raft"
import { Busy } from "effect-raft/RaftError"
import * as Text from "effect-raft/shared/Text"
import { maxRoutineBytes } from "effect-raft/shared/VerifyLimit"
import type { KeptState, RepairControl, StateMachine } from "effect-raft/StateMachine"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import type { Failure } from "../../statements/backend.ts"
import * as RangeVerify from "../divergence/rangeVerify.ts"
import { leaderCommitsAlone } from "../divergence/soleSource.ts"
import * as StartupSample from "../divergence/startupSample.ts"
import { logSetAside } from "./logSetAside.ts"
import type { Replica } from "./replica.ts"

/**
 * Adds the outcome hash to the compared state. At format version 1 the hash is empty.
 */
const withOutcomes = ({ bytes, form }: KeptState, call: Replica["call"]): KeptState => {
  let outcomes = ""
  // Request the hash now. The database handles calls in order, so the hash covers exactly the commands so far.
  const reading = Effect.runFork(Effect.map(call("outcomeHash"), (hash) => outcomes = hash))
  return { form, ready: Fiber.join(reading), bytes: () => [...bytes(), Text.encode(outcomes)] }
}

type Node = RangeVerify.Options & { readonly raft: Pick<Raft["Service"], "status"> }

const replaced = new Busy({ kind: "Unavailable", retryAfter: 250, reason: "a snapshot has replaced the database" })

export class SelfRepair {
  readonly #call: Replica["call"]
  readonly #hasFile: boolean
  readonly #needsSample = Latch.makeUnsafe()
  readonly #node = Deferred.makeUnsafe<Node>()
  #restores = 0
  #isTied: (() => boolean) | undefined
  control: RepairControl | undefined

  constructor(call: Replica["call"], hasFile: boolean) {
    this.#call = call
    this.#hasFile = hasFile
  }

  /** See `RepairControl`. */
  readonly awaitAgreement: Effect.Effect<boolean> = Effect.suspend(() =>
    this.control?.awaitAgreement ?? Effect.succeed(false)
  )

  /** Compares all rows, because samples can miss wrong rows. Format version 1 has no command for that comparison. */
  readonly compare: (key?: string) => Effect.Effect<void, Failure> = Effect.fnUntraced({ self: this }, function*(key) {
    const node = yield* Deferred.await(this.#node)
    if ((yield* this.#call("format")).version === 1) return
    const restores = this.#restores
    yield* RangeVerify.verify(node, key)
    // If a restore has replaced the database meanwhile, the cursors may have skipped rows.
    if (restores !== this.#restores) return yield* replaced
  })

  /**
   * Makes the current restore set the database aside, if it is tied or may be the last copy that is independent of the
   * leader's database. During startup the members are unknown, so the database is set aside then too.
   */
  readonly #keepIfLast: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    if ((yield* this.#call("position")).index === 0) return
    if (this.#isTied?.() === true) return yield* this.#call("markAsTied")
    const node = Deferred.isDoneUnsafe(this.#node) ? yield* Deferred.await(this.#node) : undefined
    if (node === undefined || leaderCommitsAlone((yield* node.raft.status).members)) yield* this.#call("markForDiscard")
  })

  /**
   * Wraps an effect that only starts a comparison. A follower with `forwards: false` cannot propose commands, so the
   * leader compares all rows instead, if `isAffordable` allows that scan.
   */
  orVerifyOnLeader(start: Effect.Effect<unknown, Failure>, isAffordable = () => true): Effect.Effect<unknown, Failure> {
    return Effect.catchTag(start, "NotLeader", (error) => {
      const verify = isAffordable() ? this.control?.verifyOnLeader : undefined
      return Effect.filterOrFail(verify ?? Effect.succeed(false), (isApplied) => isApplied, () => error)
    })
  }

  extend(machine: StateMachine["Service"]): StateMachine["Service"] {
    const call = this.#call
    let hasDiverged = false
    const report = Effect.flatMap(
      Effect.suspend(() => call("takeSetAside")),
      (moved) => {
        const reason = hasDiverged ? "it had diverged" : "a snapshot has replaced it"
        hasDiverged = false
        return moved === undefined ? Effect.void : logSetAside(moved.path, moved.category, reason)
      }
    )
    return {
      ...machine,
      keep: () => {
        const kept = machine.keep?.()
        return kept && withOutcomes(kept, call)
      },
      restore: (snapshot) => Effect.suspend(() => {
        this.#restores++
        // `restore` reads the stream to its end only if it replaces the database.
        return Effect.andThen(machine.restore(Stream.onEnd(snapshot, this.#keepIfLast)), report)
      }),
      repair: {
        discard: Effect.suspend(() => {
          hasDiverged = true
          return call("markForDiscard")
        }),
        attach: (control) => {
          this.control = control
          if (this.#hasFile) this.#isTied = control.claimTiedState?.()
        },
        onRebuilt: () => void this.#needsSample.openUnsafe()
      }
    }
  }

  /** Triggers a comparison after each rebuild, and at startup if the file `hadContent`. */
  run(node: Node, hadContent: boolean, diskBytes: () => number): Effect.Effect<never> {
    Deferred.doneUnsafe(this.#node, Effect.succeed(node))
    if (hadContent) this.#needsSample.openUnsafe()
    const next = Effect.andThen(this.#needsSample.await, this.#needsSample.close)
    // If the database is too large to scan, the comparison waits for the next write's sample.
    const sampler = (command: Uint8Array) =>
      this.orVerifyOnLeader(node.raft.propose(command), () => diskBytes() <= maxRoutineBytes)
    return Effect.forever(Effect.andThen(next, StartupSample.request(sampler, node.awaitTurn)))
  }
}
