/** Kills a sole node so that only its receipts cover its latest commands. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import type { Node } from "../../../../fixtures/EditedCluster.ts"

/** Runs `work` and kills the node. The disk keeps the checkpoint and the hashes from before `work`. */
export const killAfter = ({ host: { disk }, kill }: Node, work: Effect.Effect<unknown>) =>
  Effect.gen(function*() {
    const { alarms, files } = disk
    yield* Effect.andThen(work, kill)
    Object.assign(disk, { alarms, files })
  })

/** Asserts that the node has stopped for a result of this handler, and returns the message. */
export const refusalOf = (node: Node, handler = "app/Billing.Charge") =>
  Effect.map(node.total, (message) => {
    assert.include(String(message), `replaying ${handler} in entry`)
    return String(message)
  })

export const serves = (node: Node, total: number, alarm = /^$/) =>
  Effect.gen(function*() {
    assert.strictEqual(yield* node.total, total)
    assert.match(yield* node.alarm, alarm)
  })

export const receiptsOn = ({ host: { disk } }: Node) => disk.scratch!.get("receipts")!
