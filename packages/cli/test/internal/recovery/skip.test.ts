/** When `effect-raft skip` may skip an entry. */
import { assert, it } from "@effect/vitest"
import { rejectionOf } from "../../../src/internal/recovery/skip.ts"
import * as FakeNode from "../../FakeNode.ts"

/** `stuckAt` has the stuck entry of n1, n2 and n3: 0 if there is none, and undefined if the member is unreachable. */
it.each<[stuckAt: ReadonlyArray<number | undefined>, isForced: boolean, expected: RegExp]>([
  [[5, 5, 5], false, /^allowed$/],
  [[0, 0, 0], true, /no member is stuck at entry 5/],
  [[50, 50, 50], true, /no member is stuck at entry 5/],
  [[5, 5, 0], false, /n3 may have finished entry 5.*--force/],
  [[5, undefined, 5], false, /n2 may have finished entry 5.*--force/],
  [[5, 5, 0], true, /^allowed$/],
  [[5, 0, 0], true, /no majority/],
  [[0, 5, 5], true, /effect-raft transfer n2/]
])("skipping entry 5 with members stuck at %j and force %s gives %s", (stuckAt, isForced, expected) => {
  const statuses = stuckAt.flatMap((index, offset) => {
    const alarms = index === 0 ? [] : [{ kind: "stuck", about: `entry ${index}`, message: "", since: 0 }]
    return index === undefined ? [] : [FakeNode.statusOf(`n${offset + 1}`, { alarms })]
  })
  const responses = new Map(statuses.map((status) => [status.id, status]))
  assert.match(rejectionOf(5, statuses[0]!, responses, isForced) ?? "allowed", expected)
})
