/** The `deadline` alarm across restarts, and the queries of a stuck service. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { Raft } from "effect-raft"
import {
  Auctions,
  expiry,
  handlers,
  initial,
  type Node,
  scenario,
  type State,
  today
} from "../../../fixtures/DatedCluster.ts"

const alarmsOf = (node: Node) =>
  Effect.map(node.status, ({ alarms }) => alarms.map(({ kind, message }) => `${kind}: ${message}`).join())

/** The command `Stamp` corrects the data. */
const isBad = ({ open, stamps }: State) => open.length > 0 && stamps.length === 0

const fail = ({ open }: State): never => {
  throw new Error(`${open.length} bad rows`)
}

const release = Auctions.toLayer(initial, handlers, {
  time: "date",
  due: expiry.due,
  onDue: (state, now) => isBad(state) ? fail(state) : expiry.onDue(state, now)
})

scenario("a restart replays a corrected failure without an alarm", { release }, function*(...all) {
  yield* Effect.all([all[0].list(100), Effect.sleep(35_000)])
  yield* Effect.all([all[2].kill, all[0].stamp, all[2].start(), Effect.sleep(15_000)])
  for (const node of all) {
    assert.deepStrictEqual([yield* alarmsOf(node), (yield* node.get).open], ["", []])
    assert.lengthOf(node.host.log.match(/are stuck/g) ?? [], 1)
  }
})

scenario(
  "shows the last error, and returns after a clearing or a restart",
  { release },
  function*(n1, n2) {
    yield* Effect.all([n1.list(100), Effect.sleep(15_000), n1.list(100), Effect.sleep(4000)])
    assert.include(yield* alarmsOf(n1), "2 bad rows")
    yield* Effect.all([n1.run(Raft.clearAlarms()), n2.snapshot, n2.deploy(), Effect.sleep(15_000)])
    for (const node of [n1, n2]) assert.include(yield* alarmsOf(node), "2 bad rows")
  }
)

scenario("the date of queries advances between the retries", { release }, function*(n1, n2) {
  yield* Effect.all([n1.list(100), Effect.sleep(2000)])
  for (const node of [n1, n2, n1, n2]) {
    assert.closeTo((yield* Effect.delay(node.get, 300)).now, yield* today, 100)
  }
})
