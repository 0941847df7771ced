/**
 * Simulates an upgrade after each command, and checks for diverging states.
 *
 * A reference node runs the new version from the start, and a second node runs the old version. After each command, the
 * test restores the second node's snapshot on the new version. The result must equal the reference node's state. Each
 * node has its own clock and random numbers. At a command that the new version lacks, the reference node fetches the
 * second node's state, as in a cluster.
 */
import type { Description } from "effect-raft/Replicated"
import { disableDue } from "effect-raft/shared/DeployAdvice"
import { isImplied } from "effect-raft/shared/SnapshotCapabilities"
import * as Effect from "effect/Effect"
import { Node, type Stuck, timeAfter } from "./machineNode.ts"
import type { Step } from "./randomCommands.ts"
import * as Replies from "./replies.ts"

type Capabilities = ReadonlyArray<string>

export interface Versions {
  readonly before: Description
  readonly after: Description
  /** The commands, and `onDue`, that are known to differ. */
  readonly edited?: ReadonlySet<string>
}

/** Stands for the `due` and `onDue` of all services, in a list of command names. */
export const onDue = "due and onDue"

/** Whether the new version takes over the deployed result of a command, or of a deadline if there is no command. */
export const takesOver = ({ after, edited }: Versions, command: Step | undefined, isShared = true): boolean =>
  (isShared && edited?.has(command?.name ?? onDue) === true) ||
  (command !== undefined && !Object.hasOwn(after.payloads, command.name))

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
  /** The seal fails or refuses a handler of the new version. */
  | { readonly _tag: "Mistaken"; readonly steps: number; readonly why: string }
  | Stuck

/** What a command of a sequence did. */
export interface Outcome {
  readonly name: string
  /** Whether both versions ran their own handler for the command. */
  readonly isCompared: boolean
  readonly isSuccess: boolean
  readonly hasChanged: boolean
}

/** The remedy for each deleted `due` among the capabilities that the new version lacks. */
const deletedDueIn = ({ services = [] }: Description, lacked: Capabilities): ReadonlyArray<string> =>
  services.flatMap(({ dueVersion, id }) =>
    dueVersion !== undefined && lacked.some((each) => each.startsWith(`${id}+due`)) ? [disableDue(dueVersion)] : []
  )

/**
 * Returns the cluster's capabilities while it runs both versions, and afterwards. Fails if the new version cannot run
 * with the former.
 */
export const capabilitiesOf = Effect.fnUntraced(function*({ after, before }: Versions, target: string) {
  const old = (yield* before.machine).abilities ?? []
  const own = (yield* after.machine).abilities ?? []
  const choose = ({ times }: Description, offered: Capabilities, agreed: Capabilities, common = offered) => {
    const wanted = offered.filter((each) => !each.startsWith("-"))
    return times?.choose(wanted, { agreed, common, hasLevel3: true, isEnabled: () => true }) ?? wanted
  }
  const deployed = choose(before, old, [])
  const known = choose(before, deployed, deployed, old.filter((each) => own.includes(each)))
  const lacked = known.filter((each) =>
    !own.includes(each) && !own.includes(`-${each}`) && !isImplied(each) && !after.times?.canLack(each)
  )
  const why = lacked.length > 0
    ? [
      `all members support ${lacked.join(", ")}, but the ${target} version does not`,
      ...target === "new" ? deletedDueIn(before, lacked) : []
    ].join(". ")
    : after.times?.conflict(known) ?? after.times?.missingVersion(known)?.reason
  if (why !== undefined) return yield* Effect.fail<Failure>({ _tag: "Stuck", steps: 0, why })
  return { known, next: choose(after, own, known) }
})

/** Returns the reason if the new version drops a capability that the cluster has enabled. */
export const droppedCapabilities = (versions: Versions): Effect.Effect<string | undefined> =>
  Effect.match(capabilitiesOf(versions, "new"), {
    onFailure: (failure) => failure._tag === "Stuck" ? failure.why : undefined,
    onSuccess: () => undefined
  })

/**
 * Runs the comparison and fails at the first difference. Returns whether the commands changed the state, and the
 * outcome of each. `target` labels `versions.after` in failure messages.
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
      yield* node.restore(yield* source.state, position, source === older ? capabilities.known : capabilities.next)
      yield* expectSame(source === older ? "Upgraded" : "Alike", expected, yield* node.state, position, step?.name)
      return node
    })

    const initial = yield* reference.state
    // `onDue` also changes the state, so a command's effect is measured against a node that receives no commands.
    const idle = new Node(yield* after.machine, 1)
    let hasChanged = false
    const outcomes: Array<Outcome> = []
    let now = 0
    let previous = initial
    let upgraded = yield* upgrade(older, initial, 0)
    for (const [offset, step] of steps.entries()) {
      const position = offset + 1
      const agreed = step.isShared ? capabilities.known : capabilities.next
      const due = Math.min(reference.due(agreed), (step.isShared ? older : upgraded).due(agreed))
      const later = timeAfter(step.delay, now, due)
      const context = { now: later, hasPassed: later > now, agreed }
      now = later
      const isDue = context.hasPassed && due <= now
      // Compare a scheduled change on its own, because the command may overwrite its effect.
      for (const command of isDue ? [undefined, step] : [step]) {
        const at = isDue && command !== undefined ? { ...context, hasPassed: false } : context
        const oldReply = step.isShared ? yield* older.apply(command, position, at) : undefined
        const isFetched = command?.isFetched ?? takesOver(versions, command, step.isShared)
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
        const isCompared = command?.isShared === true && !isFetched
        if (command !== undefined) {
          const isSuccess = isFetched ? Replies.isSuccess(before, oldReply) : Replies.isSuccess(after, newReply)
          outcomes.push({ name: command.name, isCompared, isSuccess, hasChanged: isSuccess && state !== previous })
        }
        previous = state
        if (target === "older" || !isCompared) continue
        const states = Replies.difference(step.name, [before, oldReply], [after, newReply])
        if (states) return yield* Effect.fail<Failure>({ _tag: "Replied", steps: position, states, command: step.name })
      }
    }
    // End the rollout even if no command needs the new version, so that `toDates` runs.
    yield* upgraded.apply(undefined, steps.length, { now, hasPassed: false, agreed: capabilities.next })
    return { hasChanged, outcomes }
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
