/**
 * A node on the old version that also applies each command to the new version, and stops where the two differ.
 *
 * It compares a rejected command by its reply alone, so it can afford to compare every payload that a search tries.
 * `Upgrade.compare` then confirms and explains the difference.
 */
import type { StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import { type ClusterContext, Node, type Stuck } from "./machineNode.ts"
import type { Step } from "./randomCommands.ts"
import * as Replies from "./replies.ts"
import { takesOver, type Versions } from "./upgrade.ts"

export class NodePair extends Node {
  private readonly versions: Versions
  private readonly newer: Node
  /** The states of the last comparison. */
  private compared: readonly [older?: string, newer?: string] = []

  constructor(versions: Versions, older: StateMachine["Service"], newer: Node) {
    super(older, 2)
    this.versions = versions
    this.newer = newer
  }

  /** Returns the earlier of both versions' next scheduled changes. */
  override due(agreed: ReadonlyArray<string>): number {
    return Math.min(super.due(agreed), this.newer.due(agreed))
  }

  override apply(step: Step | undefined, steps: number, context: ClusterContext): Effect.Effect<unknown, Stuck> {
    const stop = Effect.fail<Stuck>({ _tag: "Stuck", steps, why: "the versions differ" })
    return Effect.tap(
      super.apply(step, steps, context),
      (reply) => Effect.flatMap(this.agrees(step, steps, context, reply), (isSame) => isSame ? Effect.void : stop)
    )
  }

  private readonly agrees = Effect.fnUntraced(
    { self: this },
    function*(step: Step | undefined, steps: number, context: ClusterContext, oldReply: unknown) {
      const { newer, versions: { after, before } } = this
      const isRejected = step !== undefined && !Replies.isSuccess(before, oldReply)
      if (takesOver(this.versions, step)) {
        if (!isRejected) yield* newer.restore(yield* this.state, steps, context.agreed)
        return true
      }
      const newReply = yield* newer.apply(step, steps, context)
      if (step !== undefined && Replies.difference(step.name, [before, oldReply], [after, newReply])) return false
      if (isRejected && !Replies.isSuccess(after, newReply)) return true
      const old = yield* this.state
      const next = yield* newer.state
      if (old === next || (old === this.compared[0] && next === this.compared[1])) return true
      this.compared = [old, next]
      const upgraded = new Node(yield* after.machine, 2)
      yield* upgraded.restore(old, steps, context.agreed)
      return next === (yield* upgraded.state)
    }
  )
}
