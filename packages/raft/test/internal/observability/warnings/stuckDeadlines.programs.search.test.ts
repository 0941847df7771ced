/**
 * The rule for deadlines, with one row for each known program. A call that moves the deadline forward is followed by
 * the next at full pace, and a program that has not caught up for five minutes raises the `deadline` alarm.
 */
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Metric, Schema } from "effect"
import { Raft, Table } from "effect-raft"
import { ifComplete } from "../../../../../../test/fixtures/completeRun.ts"
import * as Logs from "../../../../../../test/fixtures/Logs.ts"
import { Client, custom, type Program, type Step, typed } from "../../../fixtures/DeadlinePrograms.ts"

/** A queue of deadlines. `calls` stands for the other changes of `onDue`. */
const Queue = Schema.Struct({ open: Schema.Array(Schema.Finite), calls: Schema.Finite })
type Queue = typeof Queue.Type

const queue = (change: (open: Queue["open"], now: number) => Queue["open"], offsets = [100]) => ({
  empty: { open: [], calls: 0 } as Queue,
  start: (now: number): Queue => ({ open: offsets.map((offset) => now + offset), calls: 0 }),
  add: (state: Queue, now: number): Queue => ({ ...state, open: [...state.open, now] }),
  due: ({ open }: Queue) => Math.min(...open),
  onDue: ({ calls, open }: Queue, now: number): Queue => ({ open: change(open, now), calls: calls + 1 })
})

const fail = (): never => {
  throw new Error("a bad row")
}

const expiring = queue((open, now) => open.filter((at) => at > now))
const unchanged = queue((open) => open)
const stamping = queue((open, now) => open.map((at) => Math.max(at, now)))
const repeating = (step: number, offset: number) => queue((open) => open.map((at) => at + step), [offset])
const oneByOne = (offsets: Array<number>) => queue((open) => open.slice(1), offsets)
const withBadDue = (bug: () => number) => ({
  ...expiring,
  due: ({ open }: Queue) => open.length > 0 ? bug() : Infinity
})

/** A job of 400 batches. Each call schedules the next batch `delay` ms after its own `now`. */
const job = (delay: number) => ({
  ...expiring,
  onDue: ({ calls }: Queue, now: number): Queue => ({ open: calls < 400 ? [now + delay] : [], calls: calls + 1 })
})

/** A job of 2,200 batches, of which one fails until three seconds after its deadline. */
const interrupted = {
  ...expiring,
  onDue: ({ calls, open }: Queue, now: number): Queue =>
    calls === 2000 && now < open[0]! + 3000 ? fail() : { open: calls < 2200 ? [now] : [], calls: calls + 1 }
}

const Lots = Table.schema(Schema.Int, Schema.Struct({ closesAt: Schema.Finite, isOpen: Schema.Boolean }), {
  indexes: {
    all: ({ closesAt }) => [closesAt],
    open: ({ closesAt, isOpen }) => isOpen ? [closesAt] : undefined
  }
})

/** Auctions with one deadline, of which each call closes five. A closed lot stays in the index `all`. */
const auctions = (count: number, index: "all" | "open", stamps: boolean) =>
  typed(Lots, {
    empty: Table.empty(Lots),
    start: (now) =>
      Table.fromIterable(
        Lots,
        Array.from({ length: count }, (_, id) => [id, { closesAt: now, isOpen: true }] as const)
      ),
    due: (lots) => Table.due(lots, index),
    onDue: (lots, now) =>
      Table.expired(lots, index, { now, limit: 5 }).reduce(
        (all, [id, { closesAt }]) => Table.set(all, id, { closesAt: stamps ? now : closesAt, isOpen: false }),
        lots
      )
  })

/** The bounds of the log entries in two seconds. */
const paces = { full: [120, 201], "each second": [1, 6], none: [0, 0] } as const

interface Row {
  readonly name: string
  readonly program: Program
  /** How fast the leader logs entries, from one second after the start. Omitted if requests add their own. */
  readonly pace?: keyof typeof paces
  /** The program gets a request every so many milliseconds. */
  readonly requestEvery?: number
  /** Whether all nodes are down for a day after the start. */
  readonly hasOutage?: boolean
  /** The second at which the program has caught up at the latest, without an alarm. */
  readonly caughtUp?: number
  /** Whether a deadline is always pending. */
  readonly repeats?: boolean
  /** The second at which the alarm is raised, and its text. */
  readonly alarm?: readonly [seconds: number, text: string]
  /** The second of the deadline that stays overdue, from which the gauge counts. */
  readonly dueAt?: number
}

const sameDeadline = [30, "onDue keeps running for the same deadline"] as const
const behind = (handler: string) => [300, `${handler} has not caught up for five minutes`] as const
const tied = Array.from({ length: 700 }, () => 60_000)

const correct: ReadonlyArray<Row> = [
  { name: "a job schedules its next batch for now", program: typed(Queue, job(0)), pace: "full", caughtUp: 7 },
  { name: "a job schedules its next batch for now + 1", program: typed(Queue, job(1)), pace: "full", caughtUp: 7 },
  { name: "a job runs beside a stuck service", program: typed(Queue, job(0), unchanged), pace: "full", caughtUp: 7 },
  { name: "a custom job schedules its next batch for now", program: custom(job(0)), pace: "full", caughtUp: 7 },
  {
    name: "a repeating deadline is late",
    program: typed(Queue, repeating(100, -40_000)),
    pace: "full",
    caughtUp: 8,
    repeats: true
  },
  {
    name: "a custom repeating deadline is late",
    program: custom(repeating(100, -40_000)),
    pace: "full",
    caughtUp: 8,
    repeats: true
  },
  {
    name: "a deadline repeats each second",
    program: typed(Queue, repeating(1000, 100)),
    pace: "each second",
    caughtUp: 310,
    repeats: true
  },
  { name: "2,000 rows share a deadline", program: auctions(2000, "open", false), pace: "full", caughtUp: 7 },
  {
    name: "rows share a deadline that passes in an outage",
    program: typed(Queue, oneByOne(tied)),
    hasOutage: true,
    pace: "full",
    dueAt: 60,
    caughtUp: 10
  },
  {
    name: "a job fails for three seconds after it has run for twenty",
    program: typed(Queue, interrupted),
    pace: "full",
    caughtUp: 30
  },
  { name: "each request is due at once", program: typed(Queue, expiring), requestEvery: 500, caughtUp: 310 },
  ...ifComplete<Row>({
    name: "each custom request is due at once",
    program: custom(expiring),
    requestEvery: 500,
    caughtUp: 310
  })
]

const faulty: ReadonlyArray<Row> = [
  // In "more rows stay due than the limit", `onDue` moves rows to now too.
  ...ifComplete<Row>({
    name: "onDue moves a row to now",
    program: typed(Queue, stamping),
    pace: "full",
    alarm: behind("onDue")
  }),
  {
    name: "more rows stay due than the limit",
    program: auctions(12, "all", true),
    pace: "full",
    alarm: behind("onDue")
  },
  { name: "wake moves a row to now", program: custom(stamping), pace: "full", alarm: behind("wake") },
  {
    name: "wake leaves the deadline",
    program: custom(unchanged),
    pace: "each second",
    alarm: behind("wake"),
    dueAt: 0
  },
  {
    name: "onDue leaves the deadline",
    program: typed(Queue, unchanged),
    pace: "each second",
    alarm: sameDeadline,
    dueAt: 0
  },
  {
    name: "a closed row stays in its index",
    program: auctions(3, "all", false),
    pace: "each second",
    alarm: sameDeadline
  },
  {
    name: "a row stays due while other rows expire",
    program: typed(Queue, queue((open, now) => open.filter((at, i) => i === 0 || at > now))),
    requestEvery: 300,
    alarm: sameDeadline
  },
  {
    name: "onDue throws",
    program: typed(Queue, queue(fail)),
    pace: "each second",
    alarm: [10, "onDue threw: a bad row"],
    dueAt: 0
  },
  {
    name: "onDue returns an invalid state",
    program: typed(Queue, queue(() => [Number.NaN])),
    pace: "each second",
    alarm: [10, "onDue returned a state that cannot be stored"],
    dueAt: 0
  },
  {
    name: "due throws",
    program: typed(Queue, withBadDue(fail)),
    pace: "none",
    alarm: [10, "due threw: a bad row"],
    dueAt: 0
  },
  {
    name: "due returns NaN",
    program: typed(Queue, withBadDue(() => Number.NaN)),
    pace: "none",
    alarm: [10, "due returned NaN"],
    dueAt: 0
  }
]

const alarmsOf = Effect.map(
  Raft.Raft.use((raft) => raft.status),
  ({ alarms }) => alarms.map(({ kind, message }) => `${kind}: ${message}`).join()
)

const gaugeOf = (node: string, service: string) =>
  Effect.map(Metric.snapshot, (all) => {
    const { state } =
      all.find(({ attributes, id }) =>
        id === "effect_raft_deadline_overdue_seconds" && attributes?.["node"] === node &&
        attributes["service"] === service
      ) ?? assert.fail("the gauge is missing")
    return "value" in state ? Number(state.value) : Number.NaN
  })

const check = Effect.fnUntraced(
  function*(row: Row, cluster: TestCluster.ScenarioCluster<Client | Raft.Raft>, ids: Array<string>) {
    const { alarm, caughtUp, dueAt, pace, program, requestEvery = Infinity } = row
    const { leader } = cluster
    const onAll = <A>(effect: (id: string) => Effect.Effect<A, unknown, Raft.Raft>) =>
      Effect.forEach(ids, (id) => cluster.node(id).run(effect(id)))
    const send = (step: Step) => leader.run(Client.use((client) => client.send(step)))
    const due = leader.run(Client.use((client) => client.due))
    const gauges = onAll((id) => gaugeOf(id, program.id))
    const last = leader.run(Raft.Raft.use((raft) => Effect.map(raft.status, ({ last }) => last)))

    yield* Effect.delay(send("start"), 3000)
    const clock = yield* Effect.clockWith(Effect.succeed)
    const sentAt = clock.currentTimeMillisUnsafe()
    if (row.hasOutage === true) {
      yield* Effect.forEach(ids, (id) => cluster.node(id).kill)
      yield* Effect.delay(Effect.forEach(ids, cluster.start), "1 day")
      yield* due
    }
    const startedAt = clock.currentTimeMillisUnsafe()
    const until = Effect.fnUntraced(function*(second: number) {
      const left = () => startedAt + second * 1000 - clock.currentTimeMillisUnsafe()
      while (left() > requestEvery) {
        yield* Effect.delay(send("add"), requestEvery)
      }
      yield* Effect.sleep(Math.max(100, left()))
    })

    const before = yield* Effect.andThen(until(1), last)
    const entries = (yield* Effect.andThen(until(3), last)) - before
    if (pace !== undefined) assert.isTrue(entries >= paces[pace][0] && entries <= paces[pace][1], `${entries} entries`)
    if (alarm !== undefined) {
      yield* until(alarm[0] - 3)
      for (const text of yield* onAll(() => alarmsOf)) assert.strictEqual(text, "")
      yield* until(alarm[0] + 4)
      for (const text of yield* onAll(() => alarmsOf)) {
        assert.include(text, `deadline: the deadlines of ${program.id} are stuck: ${alarm[1]}`)
        assert.strictEqual(text.includes(`\`effect-raft state ${program.id} FIELD`), !alarm[1].startsWith("wake"))
      }
    }
    const seconds = (clock.currentTimeMillisUnsafe() - sentAt) / 1000
    if (dueAt !== undefined) { for (const gauge of yield* gauges) assert.closeTo(gauge, seconds - dueAt, 2.5) }
    if (caughtUp === undefined) yield* Effect.andThen(send("repair"), Effect.sleep(3000))
    else yield* until(caughtUp)
    for (const gauge of yield* gauges) assert.isBelow(gauge, 0.2)
    for (const text of yield* onAll(() => alarmsOf)) assert.strictEqual(text, "")
    if (row.repeats !== true) assert.strictEqual(yield* due, Infinity)
  }
)

it.effect.each([...correct, ...faulty].map((row) => [row.name, row] as const))(
  "%s",
  ([, row]) =>
    Effect.gen(function*() {
      // Five minutes at full pace are 30,000 entries, which one node applies three times as fast as three nodes.
      const ids = row.alarm?.[0] === 300 && row.pace === "full" ? ["n1"] : ["n1", "n2", "n3"]
      const lines: Array<string> = []
      yield* TestCluster.scenario(
        (node) => Layer.provide(row.program.layer(node), Logs.into(lines)),
        (cluster) => check(row, cluster, ids),
        { nodes: ids.length, startDate: "2027-01-01" }
      )
      assert.lengthOf(lines.filter((line) => line.includes("are stuck")), row.alarm === undefined ? 0 : ids.length)
    })
)
