/**
 * Simulates an upgrade after each command, and checks for diverging states.
 *
 * A reference node runs the new version from the start, and a second node runs the old version. After each command, the
 * test restores the second node's snapshot on the new version. The result must equal the reference node's state. Each
 * node has its own clock and random numbers. At a command that the new version lacks, the reference node fetches the
 * second node's state, as in a cluster.
 */
import type { Description } from "effect-raft/Replicated"
import { SnapshotCapabilities } from "effect-raft/shared/SnapshotCapabilities"
import * as Text from "effect-raft/shared/Text"
import { CommandUnsupported, SnapshotUnsupported, type StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as NondeterministicPlatform from "../suites/nondeterministicPlatform.ts"
import type { Step } from "./randomCommands.ts"
import * as Replies from "./replies.ts"

type Machine = StateMachine["Service"]

export interface Versions {
  readonly before: Description
  readonly after: Description
}

/** The failure found after applying the first `steps` commands. */
export type Failure =
  | {
    /**
     * - `Upgraded`: a node upgraded at that point differs from one that always ran the new version.
     * - `Alike`: two nodes on the new version applied the same command to the same state, and diverged.
     * - `Replied`: the versions gave different replies, which `states` holds.
     */
    readonly _tag: "Upgraded" | "Alike" | "Replied"
    /** The command that the versions treat differently, if a command caused the failure. */
    readonly command?: string | undefined
    readonly steps: number
    readonly states: readonly [always: string, other: string]
  }
  | {
    /** A node on the new version cannot continue, for example because a command has an unknown field. */
    readonly _tag: "Stuck"
    readonly command?: string | undefined
    readonly steps: number
    readonly why: string
  }

/** A node without a log: a state machine with its own clock and random numbers. */
class Node {
  private readonly machine: Machine
  /** The seed of the node's random numbers and wall clock. */
  private readonly seed: number

  constructor(machine: Machine, seed: number) {
    this.machine = machine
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
  ): Effect.Effect<unknown, Failure> {
    const { seed, machine } = this
    const commands = step === undefined ? [] : [{ payload: step.bytes, position: { term: 1, index: 1 + steps }, now }]
    const applied = Effect.suspend(() => {
      if (hasPassed && this.due(agreed) <= now) machine.wake?.(now, agreed)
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

  /** The state as encoded in a snapshot. */
  readonly state: Effect.Effect<string> = Effect.suspend(() => this.machine.snapshot).pipe(
    Effect.flatMap((chunks) => Stream.runCollect(chunks)),
    Effect.map((chunks) => chunks.map((chunk) => Text.decode(chunk)).join(""))
  )

  /** Restores another node's snapshot. `agreed` lists the capabilities that were enabled on that node. */
  restore(state: string, steps: number, agreed: ReadonlyArray<string>): Effect.Effect<void, Failure> {
    const restored = this.machine.restore(Stream.succeed(Text.encode(state))).pipe(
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
interface ClusterContext {
  readonly now: number
  readonly hasPassed: boolean
  readonly agreed: ReadonlyArray<string>
}

/** Returns the cluster's capabilities before and after the upgrade. Fails if the new version drops a capability. */
const capabilitiesOf = Effect.fnUntraced(function*({ after, before }: Versions, target: string) {
  const all = [(yield* before.machine).abilities ?? [], (yield* after.machine).abilities ?? []] as const
  const [known, next] = all.map((capabilities) => capabilities.filter((each) => !each.startsWith("-")))
  const lacked = known?.filter((each) => !all[1].includes(each) && !all[1].includes(`-${each}`)) ?? []
  if (lacked.length === 0) return { known, next }
  const why = `all members support ${lacked.join(", ")}, but the ${target} version does not`
  return yield* Effect.fail<Failure>({ _tag: "Stuck", steps: 0, why })
})

/** Returns the reason if the new version drops a capability that the cluster has enabled. */
export const droppedCapabilities = (versions: Versions): Effect.Effect<string | undefined> =>
  Effect.match(capabilitiesOf(versions, "new"), {
    onFailure: (failure) => failure._tag === "Stuck" ? failure.why : undefined,
    onSuccess: () => undefined
  })

/**
 * Runs the comparison and fails at the first difference. Returns whether the commands changed the state.
 * `target` labels `versions.after` in failure messages.
 */
export const compare = Effect.fnUntraced(
  function*(versions: Versions, steps: ReadonlyArray<Step>, target: "new" | "older" = "new") {
    const { after, before } = versions
    const capabilities = yield* capabilitiesOf(versions, target)
    const reference = new Node(yield* after.machine, 1)
    const older = new Node(yield* before.machine, 2)
    /** Creates a node that is upgraded at this point, and compares it with the node that always ran the new version. */
    const upgrade = Effect.fnUntraced(function*(source: Node, expected: string, position: number, step?: Step) {
      // Use the seed of `older`, so that only an edit makes their replies differ.
      const node = new Node(yield* after.machine, 2)
      yield* node.restore(yield* source.state, position, capabilities.known ?? [])
      yield* expectSame(source === older ? "Upgraded" : "Alike", expected, yield* node.state, position, step?.name)
      return node
    })

    const initial = yield* reference.state
    // `onDue` also changes the state, so a command's effect is measured against a node that receives no commands.
    const idle = new Node(yield* after.machine, 1)
    let hasChanged = false
    let now = 0
    let upgraded = yield* upgrade(older, initial, 0)
    for (const [offset, step] of steps.entries()) {
      const position = offset + 1
      const agreed = (step.isShared ? capabilities.known : capabilities.next) ?? []
      const due = Math.min(reference.due(agreed), (step.isShared ? older : upgraded).due(agreed))
      const later = step.delay === "due" ? (Number.isFinite(due) ? Math.max(due, now) : now) : now + step.delay
      const context = { now: later, hasPassed: later > now, agreed }
      now = later
      const isDue = context.hasPassed && due <= now
      // Compare a scheduled change on its own, because the command may overwrite its effect.
      for (const command of isDue ? [undefined, step] : [step]) {
        const at = isDue && command !== undefined ? { ...context, hasPassed: false } : context
        const oldReply = step.isShared ? yield* older.apply(command, position, at) : undefined
        const isFetched = command !== undefined && (command.isFetched ?? !Object.hasOwn(after.payloads, command.name))
        const advance = (node: Node) =>
          isFetched
            ? Effect.flatMap(older.state, (state) => node.restore(state, position, agreed))
            : node.apply(command, position, at)
        yield* advance(reference)
        const newReply = yield* advance(upgraded)
        const state = yield* reference.state
        if (!hasChanged) {
          yield* idle.apply(undefined, position, at)
          hasChanged = state !== (yield* idle.state)
        }
        yield* expectSame("Alike", state, yield* upgraded.state, position)
        upgraded = yield* upgrade(step.isShared ? older : upgraded, state, position, command)
        if (target === "older" || command?.isShared !== true || isFetched) continue
        const states = Replies.difference(step.name, [before, oldReply], [after, newReply])
        if (states) return yield* Effect.fail<Failure>({ _tag: "Replied", steps: position, states, command: step.name })
      }
    }
    return hasChanged
  }
)

const expectSame = (
  _tag: "Upgraded" | "Alike",
  expected: string,
  found: string,
  steps: number,
  command?: string
): Effect.Effect<void, Failure> =>
  expected === found ? Effect.void : Effect.fail({ _tag, steps, states: [expected, found], command })
