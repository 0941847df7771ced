/** A node without a log: a state machine with its own clock and random numbers. */
import * as SealedHandlers from "effect-raft/integration/SealedHandlers"
import type { Description } from "effect-raft/Replicated"
import { SnapshotCapabilities } from "effect-raft/shared/SnapshotCapabilities"
import * as Text from "effect-raft/shared/Text"
import { CommandUnsupported, SnapshotUnsupported, type StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { date } from "../suites/fixedDate.ts"
import * as NondeterministicPlatform from "../suites/nondeterministicPlatform.ts"
import type { Step } from "./randomCommands.ts"

type Machine = StateMachine["Service"]

/** The term of every command. */
const term = 1

/** A node cannot continue after the first `steps` commands, for example because a command has an unknown field. */
export interface Stuck {
  readonly _tag: "Stuck"
  readonly command?: string | undefined
  readonly steps: number
  readonly why: string
}

export class Node {
  private readonly machine: Machine
  /** The seed of the node's random numbers, and of the wall clock of a migration step. */
  private readonly seed: number
  /** The encoded state, until the state machine runs again. */
  private encoded: string | undefined

  constructor(machine: Machine, seed: number) {
    this.machine = SealedHandlers.withDate(machine, date)
    this.seed = seed
  }

  /** Returns the time of the state's next scheduled change. */
  due(agreed: ReadonlyArray<string>): number {
    return this.machine.due?.(agreed) ?? Number.POSITIVE_INFINITY
  }

  /**
   * Advances the cluster time to `now`, then applies the step's command, if any, as command number `steps`. Returns the
   * reply.
   */
  apply(
    step: Step | undefined,
    steps: number,
    { agreed, hasPassed, now }: ClusterContext
  ): Effect.Effect<unknown, Stuck> {
    const { seed, machine } = this
    const position = { term, index: step?.index ?? 1 + steps }
    const commands = step === undefined ? [] : [{ payload: step.bytes, position, now }]
    const applied = Effect.suspend(() => {
      this.encoded = undefined
      if (hasPassed && (machine.due?.(agreed) ?? Number.POSITIVE_INFINITY) <= now) machine.wake?.(now, agreed)
      return machine.apply(commands)
    })
    return Effect.flatMap(
      NondeterministicPlatform.platform(
        seed + 10 * steps,
        Effect.andThen(machine.agree?.(agreed) ?? Effect.void, applied)
      ),
      ([reply]) =>
        reply instanceof CommandUnsupported
          ? Effect.fail({ _tag: "Stuck", steps, why: reply.detail, command: step?.name } as const)
          : Effect.succeed(reply)
    )
  }

  /** Returns why the node would refuse command number `steps`, if it would. */
  refusalOf({ bytes: payload, index }: Step, steps: number): Effect.Effect<SealedHandlers.Found | undefined> {
    const position = { term, index: index ?? 1 + steps }
    const trial = Effect.sync(() => SealedHandlers.tryCommand(this.machine, { payload, position }))
    return NondeterministicPlatform.platform(this.seed + 10 * steps, trial)
  }

  /** The payloads of the command `name` that would end the leases in the node's state. */
  expiries({ expiriesIn }: Description, name: string): Effect.Effect<ReadonlyArray<unknown>> {
    return expiriesIn?.(this.machine, name, term) ?? Effect.succeed([])
  }

  /** The mistake of the last call of `due` or `onDue`, if any. */
  get deadlineMistake(): SealedHandlers.Found | undefined {
    return SealedHandlers.checkDeadlines(this.machine)
  }

  /** Runs a query after command number `steps`. Returns nothing if the handler throws. */
  query(tag: string, payload: unknown, steps: number, now: number): Effect.Effect<Option.Option<unknown>> {
    const read = Effect.suspend(() => this.machine.read({ tag, payload }, 1 + steps, now))
    return Effect.catchDefect(
      Effect.asSome(NondeterministicPlatform.platform(this.seed + 10 * steps, read)),
      () => Effect.succeedNone
    )
  }

  /** The state as encoded in a snapshot. */
  readonly state: Effect.Effect<string> = Effect.suspend(() =>
    this.encoded !== undefined ? Effect.succeed(this.encoded) : this.machine.snapshot.pipe(
      Effect.flatMap((chunks) => Stream.runCollect(chunks)),
      Effect.map((chunks) => this.encoded = chunks.map((chunk) => Text.decode(chunk)).join(""))
    )
  )

  /** Restores another node's snapshot. `agreed` lists the capabilities that were enabled on that node. */
  restore(state: string, steps: number, agreed: ReadonlyArray<string>): Effect.Effect<void, Stuck> {
    const restored = Effect.suspend(() => {
      this.encoded = undefined
      return this.machine.restore(Stream.succeed(Text.encode(state)))
    }).pipe(
      Effect.provideService(SnapshotCapabilities, () => agreed)
    )
    return Effect.catchDefect(
      NondeterministicPlatform.platform(this.seed + 10 * steps, restored),
      (defect) =>
        defect instanceof SnapshotUnsupported
          ? Effect.fail({ _tag: "Stuck", steps, why: defect.detail } as const)
          : Effect.die(defect)
    )
  }
}

/** The cluster time at a command, and the capabilities that all members have; see `StateMachine`. */
export interface ClusterContext {
  readonly now: number
  readonly hasPassed: boolean
  readonly agreed: ReadonlyArray<string>
}

/** Returns the cluster time after a step's delay. `due` is the time of the state's next scheduled change. */
export const timeAfter = (delay: Step["delay"], now: number, due: number): number =>
  delay === "due" ? (Number.isFinite(due) ? Math.max(due, now) : now) : now + delay
