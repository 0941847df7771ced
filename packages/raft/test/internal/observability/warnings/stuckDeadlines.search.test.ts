import { assert } from "@effect/vitest"
import { Effect, Metric } from "effect"
import { Raft } from "effect-raft"
import {
  Auctions,
  day,
  expiry,
  handlers,
  initial,
  type Node,
  scenario,
  type State,
  today
} from "../../../fixtures/DatedCluster.ts"

type OnDue = (state: State, now: number) => State

const releaseOf = (edits: { due?: typeof expiry.due; onDue?: OnDue }) =>
  Auctions.toLayer(initial, handlers, { time: "date", ...expiry, ...edits })

const alarmsOf = (node: Node) =>
  Effect.map(node.status, ({ alarms = [] }) => alarms.map(({ kind, message }) => `${kind}: ${message}`).join())

const gaugeOf = (node: Node) =>
  Effect.map(node.run(Metric.snapshot), (all) => {
    const { state } =
      all.find(({ attributes, id }) =>
        id === "effect_raft_deadline_overdue_seconds" && attributes?.["node"] === node.id
        && attributes["service"] === "app/Auctions"
      ) ?? assert.fail("the gauge is missing")
    return "value" in state ? Number(state.value) : Number.NaN
  })

/** The command `Stamp` corrects the data. */
const isBad = ({ open, stamps }: State) => open.length > 0 && stamps.length === 0

const fail = ({ open }: State): never => {
  throw new Error(`${open.length} bad rows`)
}

const onBad = (bug: OnDue) => releaseOf({ onDue: (state, now) => (isBad(state) ? bug : expiry.onDue)(state, now) })

const bugs = {
  "onDue threw: 1 bad rows": onBad(fail),
  "onDue returned a state that cannot be stored": onBad((state) => ({ ...state, closed: [Number.NaN] })),
  "onDue keeps running": onBad((state, now) => ({ ...state, closed: [...state.closed, now] })),
  "due threw: 1 bad rows": releaseOf({ due: (state) => isBad(state) ? fail(state) : expiry.due(state) }),
  "due returned NaN": releaseOf({ due: (state) => isBad(state) ? Number.NaN : expiry.due(state) })
}

for (const [problem, release] of Object.entries(bugs)) {
  scenario(`reports that ${problem}, until the data is corrected`, { release }, function*(...all) {
    yield* Effect.all([all[0].list(100), Effect.sleep(5000)])
    assert.strictEqual(yield* alarmsOf(all[0]), "")
    yield* Effect.sleep(30_000)
    for (const node of all) {
      assert.include(yield* alarmsOf(node), `deadline: the deadlines of app/Auctions are stuck: ${problem}`)
      assert.include(yield* alarmsOf(node), "`effect-raft state app/Auctions FIELD --index NAME`")
      assert.closeTo(yield* gaugeOf(node), 34, 2)
    }
    yield* Effect.all([all[2].kill, all[0].stamp, all[2].start(), Effect.sleep(15_000)])
    for (const node of all) {
      assert.deepStrictEqual([yield* alarmsOf(node), yield* gaugeOf(node), (yield* node.get).open], ["", 0, []])
      assert.lengthOf(node.host.log.match(/are stuck/g) ?? [], 1)
    }
  })
}

scenario(
  "shows the last error, and returns after a clearing or a restart",
  { release: onBad(fail) },
  function*(n1, n2) {
    yield* Effect.all([n1.list(100), Effect.sleep(15_000), n1.list(100), Effect.sleep(4000)])
    assert.include(yield* alarmsOf(n1), "2 bad rows")
    yield* Effect.all([n1.run(Raft.clearAlarms()), n2.snapshot, n2.deploy(), Effect.sleep(15_000)])
    for (const node of [n1, n2]) assert.include(yield* alarmsOf(node), "2 bad rows")
  }
)

scenario("the date of queries advances between the retries", { release: onBad(fail) }, function*(n1, n2) {
  yield* Effect.all([n1.list(100), Effect.sleep(2000)])
  for (const node of [n1, n2, n1, n2]) {
    assert.closeTo((yield* Effect.delay(node.get, 300)).now, yield* today, 100)
  }
})

const keepingFirst = releaseOf({
  onDue: (state, now) => ({ ...state, open: state.open.filter((until, i) => i === 0 || until > now) })
})

scenario("reports a row that stays due while other rows expire", { release: keepingFirst }, function*(n1) {
  yield* Effect.replicateEffect(Effect.delay(n1.list(100), 300), 120)
  assert.include(yield* alarmsOf(n1), "onDue keeps running")
})

const stamping = releaseOf({
  onDue: (state, now) => ({ ...state, open: state.open.map((until) => Math.max(until, now)) })
})

scenario("retries each second if onDue moves a row's deadline to the present", { release: stamping }, function*(n1) {
  yield* Effect.all([n1.list(100), Effect.sleep(2000)])
  const { last } = yield* n1.status
  yield* Effect.sleep(5000)
  assert.isAtMost((yield* n1.status).last - last, 12)
  yield* Effect.sleep(30_000)
  assert.include(yield* alarmsOf(n1), "onDue keeps running")
})

const oneByOne = releaseOf({ onDue: (state) => ({ ...state, open: state.open.slice(1) }) })

scenario(
  "works off one deadline's backlog after an outage, without an alarm",
  { release: oneByOne },
  function*(...all) {
    const until = (yield* today) + 60_000
    yield* all[0].run(Auctions.use((each) => Effect.replicateEffect(each.List({ until }), 300, { concurrency: 100 })))
    yield* Effect.all([...all.map(({ kill }) => kill), Effect.sleep(day), ...all.map(({ start }) => start())])
    assert.isAbove((yield* all[0].stamp).open.length, 100)
    assert.isAbove((yield* all[1].get).open.length, 100)
    assert.closeTo(yield* gaugeOf(all[0]), 86_340, 10)
    yield* Effect.sleep(10_000)
    assert.isEmpty((yield* all[0].get).open)
    for (const { host } of all) assert.notInclude(host.log, "stuck")
  }
)

const repeating = releaseOf({ onDue: (state) => ({ ...state, open: state.open.map((at) => at + 100) }) })

scenario("a repeating deadline catches up", { release: repeating }, function*(n1) {
  yield* Effect.all([n1.list(-40_000), Effect.sleep(1000)])
  assert.isAbove(yield* gaugeOf(n1), 0)
  yield* Effect.sleep(15_000)
  assert.closeTo((yield* n1.get).open[0] ?? 0, yield* today, 200)
})
