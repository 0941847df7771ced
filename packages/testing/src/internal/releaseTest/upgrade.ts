/**
 * Upgrades a cluster behind each of its commands, and looks for nodes whose states differ.
 *
 * One node runs the next release from the first command on. Another one runs the earlier release, and behind each
 * command a third one takes over its snapshot with the next release. If all of these have the same state, it does not
 * matter when a node is upgraded. Each node has a clock and random numbers of its own.
 */
import type { Description } from "effect-raft/Replicated"
import * as Text from "effect-raft/shared/Text"
import { CommandUnsupported, SnapshotUnsupported, type StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as NondeterministicPlatform from "../suites/nondeterministicPlatform.ts"
import type { Step } from "./randomCommands.ts"

type Machine = StateMachine["Service"]

export interface Releases {
  readonly before: Description
  readonly after: Description
}

/** What is wrong once the first `steps` commands were applied. */
export type Fault =
  | {
    /**
     * - `Upgraded`: a node that was upgraded there differs from one that always ran the next release.
     * - `Alike`: two nodes of the next release had the same state, have applied the same command, and differ.
     */
    readonly _tag: "Upgraded" | "Alike"
    readonly steps: number
    readonly states: readonly [always: string, other: string]
  }
  | {
    /** A node of the next release cannot go on, for instance because it does not know a field of a command. */
    readonly _tag: "Stuck"
    readonly steps: number
    readonly why: string
  }

/** A node without a log: a state machine, on a platform of its own. */
class Node {
  private readonly machine: Machine
  /** Another number for each node, from which its random numbers and its wall clock follow. */
  private readonly chance: number

  constructor(machine: Machine, chance: number) {
    this.machine = machine
    this.chance = chance
  }

  /** When the state next changes by itself. */
  due(agreed: ReadonlyArray<string>): number {
    return this.machine.due?.(agreed) ?? Number.POSITIVE_INFINITY
  }

  /** Applies a command at this place, after the cluster's time has gone on to `now`. */
  apply({ bytes }: Step, steps: number, { agreed, hasPassed, now }: Moment): Effect.Effect<void, Fault> {
    const { chance, machine } = this
    const command = { payload: bytes, position: { term: 1, index: 1 + steps }, now }
    const applied = Effect.suspend(() => {
      if (hasPassed && this.due(agreed) <= now) machine.wake?.(now, agreed)
      return machine.apply([command])
    })
    return Effect.flatMap(
      NondeterministicPlatform.platform(chance + 10 * steps, applied),
      ([reply]) =>
        reply instanceof CommandUnsupported
          ? Effect.fail({ _tag: "Stuck", steps, why: reply.detail } as const)
          : Effect.void
    )
  }

  /** The state, as a snapshot has it. */
  readonly state: Effect.Effect<string> = Effect.suspend(() => this.machine.snapshot).pipe(
    Effect.flatMap((pieces) => Stream.runCollect(pieces)),
    Effect.map((pieces) => pieces.map((piece) => Text.decode(piece)).join(""))
  )

  /** Takes over the state of another node. */
  restore(state: string, steps: number): Effect.Effect<void, Fault> {
    const restored = this.machine.restore(Stream.succeed(Text.encode(state)))
    return Effect.catchDefect(
      NondeterministicPlatform.platform(this.chance + 10 * steps, restored),
      (defect) =>
        defect instanceof SnapshotUnsupported
          ? Effect.fail({ _tag: "Stuck", steps, why: defect.detail } as const)
          : Effect.die(defect)
    )
  }
}

/** The time of the cluster at a command, and the abilities that all members have; see `StateMachine`. */
interface Moment {
  readonly now: number
  readonly hasPassed: boolean
  readonly agreed: ReadonlyArray<string>
}

/**
 * What the members of a cluster can do, before the upgrade and after it. Fails if the next release lacks some of it.
 */
const abilitiesOf = Effect.fnUntraced(function*({ after, before }: Releases) {
  const all = [(yield* before.machine).abilities ?? [], (yield* after.machine).abilities ?? []] as const
  const [known, next] = all.map((abilities) => abilities.filter((each) => !each.startsWith("-")))
  const lacked = known?.filter((each) => !all[1].includes(each) && !all[1].includes(`-${each}`)) ?? []
  if (lacked.length === 0) return { known, next }
  const why = `all members can do ${lacked.join(", ")}, and a node of the next release cannot`
  return yield* Effect.fail<Fault>({ _tag: "Stuck", steps: 0, why })
})

/** Fails with the first fault. Returns whether the commands have changed the state. */
export const compare = Effect.fnUntraced(function*(releases: Releases, steps: ReadonlyArray<Step>) {
  const { after, before } = releases
  const abilities = yield* abilitiesOf(releases)
  const always = new Node(yield* after.machine, 1)
  const earlier = new Node(yield* before.machine, 2)
  /** Makes a node that gets the next release there, and compares it with the one that always had it. */
  const upgrade = Effect.fnUntraced(function*(source: Node, expected: string, place: number) {
    const node = new Node(yield* after.machine, 3)
    yield* node.restore(yield* source.state, place)
    yield* same(source === earlier ? "Upgraded" : "Alike", expected, yield* node.state, place)
    return node
  })

  const initial = yield* always.state
  let state = initial
  let now = 0
  let upgraded = yield* upgrade(earlier, initial, 0)
  for (const [before, step] of steps.entries()) {
    const place = before + 1
    const agreed = (step.isShared ? abilities.known : abilities.next) ?? []
    const due = always.due(agreed)
    const later = step.pause === "due" ? (Number.isFinite(due) ? Math.max(due, now) : now) : now + step.pause
    const moment = { now: later, hasPassed: later > now, agreed }
    now = later
    yield* always.apply(step, place, moment)
    yield* upgraded.apply(step, place, moment)
    state = yield* always.state
    yield* same("Alike", state, yield* upgraded.state, place)
    if (step.isShared) yield* earlier.apply(step, place, moment)
    upgraded = yield* upgrade(step.isShared ? earlier : upgraded, state, place)
  }
  return state !== initial
})

const same = (_tag: "Upgraded" | "Alike", expected: string, found: string, steps: number): Effect.Effect<void, Fault> =>
  expected === found ? Effect.void : Effect.fail({ _tag, steps, states: [expected, found] })
