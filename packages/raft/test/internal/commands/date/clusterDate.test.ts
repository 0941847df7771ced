import { assert } from "@effect/vitest"
import { Effect, Random, Stream } from "effect"
import { Locks, Raft, Replicated } from "effect-raft"
import * as Dated from "../../../fixtures/DatedCluster.ts"

const { Auctions, day, expiry, handlers, hour, initial, scenario, today, year } = Dated
const together = { concurrency: "unbounded" } as const

/** Sends a read and a command to each node concurrently. */
const expectAll = (nodes: ReadonlyArray<Dated.Node>, open: number, skew = 0) =>
  Effect.forEach(
    nodes.flatMap(({ get, id, stamp }) => [[`read on ${id}`, get], [`command on ${id}`, stamp]] as const),
    Effect.fnUntraced(function*([label, call]) {
      const [before, view, after] = yield* Effect.all([today, call, today])
      assert.lengthOf(view.open, open, label)
      assert.isAtLeast(view.now - skew - before, -70, label)
      assert.isAtMost(view.now - skew - after, 70, label)
    }),
    together
  )

const assertAscending = (dates: ReadonlyArray<number>, slack = 0) =>
  dates.slice(1).forEach((date, i) => assert.isAtMost(dates[i]! - date, slack))

scenario("replay, snapshots and change streams give the same dates", {}, function*(...all) {
  const [n1, n2, n3] = all
  for (const node of all) {
    yield* Effect.all([node.lead, node.list(500), node.stamp, Effect.sleep(1000)])
    if (node === n2) yield* Effect.all([n2.snapshot, n2.stamp])
  }
  const { closed, stamps } = yield* n1.get
  for (const node of all) yield* node.kill
  yield* Effect.sleep(day)
  for (const node of all) yield* node.start()
  for (const node of all) assert.deepInclude(yield* node.get, { closed, stamps })
  const after = { origin: 0, term: 0, index: 0 }
  const changes = yield* n3.run(Stream.runCollect(Stream.take(Replicated.changes(Auctions, { after }), 10)))
  assert.deepStrictEqual(changes.flatMap((each) => each._tag === "Due" ? [each.now] : []), closed)
  const applied = changes.flatMap((each) => each._tag === "Applied" && each.tag === "Stamp" ? [each.now] : [])
  assert.deepStrictEqual(applied, stamps)
})

for (const nodes of [1, 3]) {
  scenario(`a deadline in an outage fires before any request (${nodes})`, { nodes }, function*(...three) {
    const all = three.slice(0, nodes)
    yield* Effect.all([three[0].list(hour), three[0].list(2 * day)])
    for (const node of all) yield* node.kill
    yield* Effect.sleep(day)
    yield* Effect.forEach(all, (node) => Effect.andThen(node.start(), expectAll([node], 1)), together)
  })

  // The monotonic clock and the timers stop during a sleep, so a node sees only a jump of its wall clock.
  scenario(`a deadline in a sleep fires before any request (${nodes})`, { nodes }, function*(...three) {
    yield* Effect.all([three[0].list(hour), three[0].list(day), Effect.sleep(1000)])
    for (const { host } of three) host.skew = 8 * hour
    yield* expectAll(three.slice(0, nodes), 1, 8 * hour)
  })
}

scenario("a deadline in a sleep fires within a minute without requests", { nodes: 1 }, function*(n1) {
  yield* Effect.all([n1.list(2 * hour), Effect.sleep(20_000)])
  n1.host.skew = 8 * hour
  const wokeAt = (yield* today) + 8 * hour
  yield* Effect.sleep(2 * hour)
  assert.isAtMost((yield* n1.get).closed[0]! - wokeAt, 60_000)
})

scenario("a jump of the date does not end a lock", { nodes: 1 }, function*(n1) {
  const acquire = (at: number) => n1.run(Locks.Locks.use((locks) => locks.Acquire({ name: "a", at, millis: 30_000 })))
  yield* acquire(1)
  n1.host.skew = day
  yield* expectAll([n1], 0, day)
  assert.strictEqual((yield* Effect.flip(acquire(2)))._tag, "Held")
  yield* Effect.andThen(Effect.sleep(31_000), acquire(2))
})

scenario("the date does not step back between clocks 200 ms apart", { skews: [200, 0, -200] }, function*(...all) {
  const dates: Array<number> = []
  const sample = (nodes: ReadonlyArray<Dated.Node>) =>
    Effect.forEach(nodes.flatMap(({ get, stamp }) => [stamp, get]), Effect.map(({ now }) => dates.push(now)))
  for (const node of [...all, ...all]) yield* Effect.andThen(node.lead, sample(all))
  for (const node of all) {
    yield* Effect.all([node.lead, sample(all), node.stop, sample(all.filter((each) => each !== node)), node.start()])
    yield* Effect.sleep(2000)
  }
  assertAscending((yield* all[0].get).stamps)
  // A follower's queries lag by the delay of one message, and a handover loses a few more milliseconds.
  assertAscending(dates, 50)
})

scenario("the date stands still while a clock is set back a little", { nodes: 1 }, function*(n1) {
  const { now } = yield* n1.stamp
  n1.host.skew = -2000
  yield* Effect.all([n1.stamp, n1.snapshot, n1.deploy()])
  assert.strictEqual((yield* n1.stamp).now, now)
  yield* Effect.andThen(Effect.sleep(2500), expectAll([n1], 0, -2000))
})

for (const skew of [year, -year]) {
  scenario(`a leader's wrong clock is outvoted (${skew / year} year)`, { skews: [0, skew] }, function*(n1, n2, n3) {
    yield* Effect.all([n1.list(day), n1.list(2000), n2.lead, expectAll([n1, n2, n3], 2)])
    yield* Effect.all([Effect.sleep(2100), expectAll([n1, n2, n3], 1)])
  })

  scenario(`the log decides between two clocks (${skew / year} year)`, { skews: [0, skew] }, function*(n1, n2, n3) {
    yield* Effect.all([n1.list(day), n1.kill, Effect.sleep(3000), n2.lead, Effect.sleep(12_000)])
    const { now, open } = yield* n3.stamp
    assert.lengthOf(open, 1)
    assert.closeTo(now, yield* today, 1500)
    yield* Effect.all([n1.start(), Effect.sleep(2000), expectAll([n1, n2, n3], 1)])
  })

  scenario(`the leader's clock jumps in its term (${skew / year} year)`, {}, function*(n1, n2, n3) {
    yield* n1.list(day)
    n1.host.skew = skew
    assert.lengthOf((yield* n1.stamp).open, 1)
    yield* Effect.andThen(Effect.sleep(2000), expectAll([n1, n2, n3], 1))
  })

  scenario(`a sole node follows its corrected clock (${skew / year} year)`, { nodes: 1, skews: [skew] }, function*(n1) {
    yield* expectAll([n1], 0, skew)
    n1.host.skew = 0
    yield* Effect.all([n1.list(1000), expectAll([n1], 1), Effect.sleep(1100), expectAll([n1], 0)])
  })
}

scenario("a witness's clock counts", { skews: [-year], members: { n3: { isWitness: true } } }, function*(n1, n2) {
  yield* expectAll([n1, n2], 0)
})

scenario("an idle cluster logs nothing, and its followers know the date", { seeds: 1 }, function*(n1, n2, n3) {
  yield* n1.list(day)
  const { last } = yield* n1.status
  yield* Effect.all([n3.isolate, Effect.sleep(70_000), n1.cluster.heal, Effect.sleep(1000), n2.kill, n2.start()])
  for (const node of [n2, n3]) assert.closeTo((yield* node.get).now, yield* today, 70)
  assert.strictEqual((yield* n1.status).last, last)
})

scenario("no row closes early or is seen late under random faults", { seeds: 4 }, function*(...all) {
  const [{ cluster }] = all
  let replies = 0
  yield* cluster.network.change({ loss: 0.05, delay: [1, 20] })
  for (let round = 0; round < 12; round++) {
    const node = all[yield* Random.nextIntBetween(0, 2)]!
    all[0].host.skew = [year, -year, 200, 0][yield* Random.nextIntBetween(0, 3)]!
    const faults: Array<Effect.Effect<unknown, unknown>> = [
      node.lead,
      node.snapshot,
      node.deploy(),
      Effect.all([node.isolate, Effect.sleep(1500), cluster.heal]),
      Effect.all([node.pause, Effect.sleep(1500), cluster.resume(node.id)]),
      Effect.all([...all.map(({ kill }) => kill), Effect.sleep(hour), ...all.map(({ start }) => start())])
    ]
    yield* Effect.ignore(node.list(1000))
    yield* Effect.ignore(faults[yield* Random.nextIntBetween(0, faults.length - 1)]!)
    const before = yield* today
    const views = yield* Effect.forEach(all.flatMap(({ get, stamp }) => [get, stamp]), Effect.option, together)
    for (const view of views) {
      if (view._tag === "None") continue
      const { closed, now, stamps } = view.value
      replies++
      assert.isAtMost(Math.max(now, ...closed) - (yield* today), 250)
      assert.isAtMost(before - now, 5000)
      assertAscending(stamps)
    }
  }
  assert.isAbove(replies, 60)
})

const timeless = { ...handlers, Stamp: (state: Dated.State) => [state, { ...state, now: 0 }] as const }

scenario(
  "the option rolls out, and can be aborted",
  { release: Auctions.toLayer(initial, timeless) },
  function*(...all) {
    const [n1, n2, n3] = all
    const before = n1.host.release
    const previous = { Stamp: timeless.Stamp }
    const after = Dated.serviceOf(2).toLayer(initial, handlers, { time: "date", ...expiry, previous })
    yield* Effect.all([n1.list(100), n1.list(day)])
    for (const release of [after, before, after]) {
      for (const node of [n1, n2]) {
        yield* Effect.andThen(node.deploy(release), Effect.sleep(1500))
        for (const each of all) assert.lengthOf((yield* each.stamp).open, 2)
      }
    }
    yield* Effect.all([n3.deploy(after), Effect.sleep(1500), expectAll(all, 1)])
  }
)
scenario("a wrong clock is named once in each log, and in explain until it is corrected", {}, function*(...all) {
  const named = /the clock of n3 is 365d ahead/g
  const explained = Effect.forEach(
    all,
    ({ run }) =>
      Effect.map(
        run(Raft.Raft.use((raft) => raft.explain())),
        ({ reasons }) => reasons.join().match(named)?.length ?? 0
      )
  )
  all[2].host.skew = year
  assert.deepStrictEqual(yield* Effect.delay(explained, 35_000), [1, 1, 1])
  all[2].host.skew = 0
  assert.deepStrictEqual(yield* Effect.delay(explained, 25_000), [0, 0, 0])
  assert.deepStrictEqual(all.map(({ host }) => host.log.match(/the clock of/g)?.length), [1, 1, 1])
})

scenario("clocks that are wrong one after another form no majority", {}, function*(...all) {
  yield* all[0].list(day)
  for (const { host } of all.toReversed()) {
    host.skew = year
    yield* Effect.andThen(Effect.sleep(11_000), expectAll(all, 1))
    host.skew = 0
  }
})

scenario("a leader that gets no other clock does not trust its own", {}, function*(n1) {
  yield* n1.list(day)
  Object.assign(n1.host, { notes: "without dates", skew: year })
  assert.notStrictEqual((yield* Effect.flip(n1.stamp))._tag, "Fatal")
  n1.host.notes = "delivered"
  yield* expectAll([n1], 1)
})

scenario(
  "below feature level 5, a cluster without dates sends no clocks",
  { release: Auctions.toLayer(initial, handlers, expiry), featureLevel: 4 },
  function*(...all) {
    for (const node of all) yield* Effect.all([node.lead, node.stamp, node.get, Effect.sleep(4000)])
    assert.deepStrictEqual(all.map(({ host }) => host.dateMessages), [0, 0, 0])
  }
)

scenario("a learner gets the date, and its clock does not count", {}, function*(...all) {
  const [n1, n2] = all
  yield* Effect.all([
    n1.list(day),
    n1.run(Raft.Raft.use((raft) => raft.changeMembership({ _tag: "Demote", id: n1.id })))
  ])
  yield* Effect.andThen(Effect.sleep(2000), expectAll(all, 1))
  n1.host.skew = n2.host.skew = year
  yield* Effect.andThen(Effect.sleep(11_000), expectAll(all, 1))
})
