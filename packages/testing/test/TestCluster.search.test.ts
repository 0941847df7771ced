import * as Models from "@effect-raft/testing/Models"
import * as Nemesis from "@effect-raft/testing/Nemesis"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Effect, HashMap, Option, Random, Schema } from "effect"
import type { Membership } from "effect-raft/engine"
import * as Replicated from "effect-raft/Replicated"
import { isComplete } from "../../../test/fixtures/completeRun.ts"
import * as OldLevels from "../../../test/fixtures/OldLevels.ts"
import * as Seeds from "../../../test/fixtures/Seeds.ts"

class Registers extends Replicated.Service<Registers>()("test/Registers", {
  state: Schema.HashMap(Schema.String, Schema.String),
  commands: {
    Write: Replicated.command({ payload: { key: Schema.String, value: Schema.String }, success: Schema.Boolean }),
    Swap: Replicated.command({
      payload: { key: Schema.String, from: Schema.String, to: Schema.String },
      success: Schema.Boolean
    })
  },
  queries: { Read: Replicated.query({ payload: { key: Schema.String }, success: Schema.String }) }
}) {
  static readonly layer = Registers.toLayer(HashMap.empty(), {
    Write: (state, { key, value }) => [HashMap.set(state, key, value), true],
    Swap: (state, { from, key, to }) =>
      Option.getOrElse(HashMap.get(state, key), () => "") === from
        ? [HashMap.set(state, key, to), true]
        : [state, false],
    Read: (state, { key }) => Option.getOrElse(HashMap.get(state, key), () => "")
  })
}

class Counter extends Replicated.Service<Counter>()("test/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: {}
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total, { amount }) => [total + amount, total + amount] })
}

type Action = Models.KeyValueAction<string>

let written = 0

const action: Effect.Effect<Action> = Effect.gen(function*() {
  const key = `key-${yield* Random.nextIntBetween(1, 4)}`
  const kind = yield* Random.nextIntBetween(0, 4)
  written++
  if (kind === 0) return { _tag: "Write", key, value: `${written}` }
  if (kind === 1) return { _tag: "CompareAndSet", key, from: `${written - 3}`, to: `${written}` }
  return { _tag: "Read", key }
})

const perform = (
  registers: Registers["Service"],
  action: Action
): Effect.Effect<string | boolean, Replicated.RequestError> => {
  const { key } = action
  switch (action._tag) {
    case "Read":
      return registers.Read({ key })
    case "Write":
      return registers.Write({ key, value: action.value })
    case "CompareAndSet":
      return registers.Swap({ key, from: action.from, to: action.to })
  }
}

const subject = { service: Registers, layer: Registers.layer, model: Models.keyValue(""), action, perform }

const seeds = (count: number) => Array.from({ length: count }, (_, index) => Seeds.first + index)

/** Every fourth run has plain members only. */
const members: ReadonlyArray<NonNullable<TestCluster.Options["members"]>> = [
  {},
  { n3: { isWitness: true } },
  { n1: { priority: 3 }, n2: { priority: 0 } },
  { n2: { isWitness: true }, n3: { priority: 2 } }
]

const runOf = (seed: number, options: Partial<TestCluster.Options> = {}) => {
  written = 0
  return TestCluster.run(subject, { seed, ...options })
}

/** The sample injects fewer faults than the default of ten. */
const faultsOf = (sample: number) => Seeds.amount(10, 10, sample)

describe("a service on a cluster with faults", () => {
  it("stays linearizable for remote clients", () => {
    let succeeded = 0
    for (const seed of seeds(Seeds.amount(2, 50, 1))) {
      const report = runOf(seed, { clients: 1, outside: 2, members: members[seed % 4] ?? {}, faults: faultsOf(3) })
      assert.strictEqual(report.verdict, "good", `seed ${seed}: ${report.why}\n${report.trace.slice(-30).join("\n")}`)
      succeeded +=
        report.operations.filter(({ client, outcome }) => client.startsWith("outside") && outcome._tag === "Ok")
          .length
    }
    assert.isAbove(succeeded, 100)
  })

  it("stays linearizable under every kind of fault", () => {
    // Two runs inject half of the kinds each, in turn. The complete run then draws them at random too.
    for (const [half, nodes] of [3, 5].entries()) {
      const left = Nemesis.all.filter((_, index) => index % 2 === half)
      const next: Nemesis.Fault = { name: "next", happen: (controls) => left.shift()!.happen(controls) }
      const report = runOf(Seeds.first, { nodes, kinds: [next], faults: left.length })
      assert.strictEqual(report.verdict, "good", `${report.why}\n${report.trace.slice(-30).join("\n")}`)
      assert.isAbove(report.operations.length, 50)
      assert.isEmpty(left)
    }
    if (!isComplete) return

    const kinds = new Set<string>()
    const free = Seeds.first + Seeds.amount(4, 20)
    const isDone = (seed: number) => seed >= free && kinds.size === Nemesis.all.length
    // Each run injects only some kinds, so later runs prefer the kinds not seen yet.
    for (let seed = Seeds.first; !isDone(seed) && seed < Seeds.first + 100; seed++) {
      const left = Nemesis.all.filter(({ name }) => !kinds.has(name))
      const report = runOf(seed, { nodes: 3 + (seed % 2) * 2, ...(seed >= free && { kinds: left }) })
      assert.strictEqual(report.verdict, "good", `seed ${seed}: ${report.why}\n${report.trace.slice(-30).join("\n")}`)
      assert.isAbove(report.operations.length, 50, `seed ${seed}`)
      for (const kind of Object.keys(report.faults)) kinds.add(kind)
    }
    assert.strictEqual(kinds.size, Nemesis.all.length, [...kinds].join())
  })

  it("is deterministic for a given seed", () => {
    const [first, second] = [runOf(4, { faults: faultsOf(3) }), runOf(4, { faults: faultsOf(3) })]

    assert.strictEqual(first.fingerprint, second.fingerprint)
    assert.deepStrictEqual(first.operations, second.operations)
  })
})

/** A fault that only observes the leader's member list and the number of disks that may be corrupted. */
const observer = (observe: (members: ReadonlyArray<Membership.Member>, spare: number) => void): Nemesis.Fault => ({
  name: "look",
  happen: Effect.fnUntraced(function*({ disks, leader }) {
    const leading = yield* leader
    if (leading === undefined) return
    observe((yield* leading.raft.status).members, yield* disks?.spare ?? Effect.succeed(-1))
  })
})

/** Runs an observer before a fault, and repeatedly while it is injected. */
const during = (fault: Nemesis.Fault, observing: Nemesis.Fault): Nemesis.Fault => ({
  name: fault.name,
  happen: (controls) =>
    Effect.raceFirst(
      Effect.andThen(observing.happen(controls), fault.happen(controls)),
      Effect.forever(Effect.andThen(observing.happen(controls), Effect.sleep(5)))
    )
})

describe("the members of a cluster with faults", () => {
  it("have the configured attributes", () => {
    const seen = new Set<string>()
    const observing = observer((members) => {
      for (const { id, isWitness, priority } of members) seen.add(`${id} ${priority} ${isWitness}`)
    })
    const report = runOf(1, {
      members: { n1: { priority: 2 }, n3: { isWitness: true } },
      kinds: [during(Nemesis.kill, observing)],
      faults: faultsOf(2)
    })

    assert.strictEqual(report.verdict, "good", report.why)
    assert.deepStrictEqual([...seen], ["n1 2 undefined", "n2 undefined undefined", "n3 undefined true"])
  })

  it("cannot be configured under an unknown ID", () => {
    assert.throws(() => runOf(1, { members: { n4: { priority: 2 } } }), "unknown node n4: the nodes are n1, n2, n3")
  })

  it("change their priorities temporarily", () => {
    const seen = new Set<string>()
    const observing = observer((members) => seen.add(members.map(({ priority = 1 }) => priority).join()))
    const options = { members: { n2: { priority: 0 } }, kinds: [during(Nemesis.priorities, observing)], faults: 6 }
    const report = runOf(1, options)

    assert.strictEqual(report.verdict, "good", report.why)
    assert.isTrue(seen.has("1,0,1"))
    assert.isAbove(seen.size, 2)
    assert.isTrue([...seen].every((priorities) => /^[123],0,[123]$/.test(priorities)), [...seen].join(" "))
  })
})

describe("the disks of a cluster with faults", () => {
  it("are corrupted, and the leader sends the missing entries", () => {
    const report = runOf(2, { kinds: [Nemesis.damagedDisk], faults: 5 })

    assert.strictEqual(report.verdict, "good", report.why)
    // A node's status reports its lost entries until they are restored.
    assert.isTrue(report.trace.some((line) => line.includes(" lost=")))
  })

  it("are lost, and new nodes replace the old ones", () => {
    const names = new Set<string>()
    const observing = observer((members) => names.add(members.map(({ id }) => id).join()))
    const report = runOf(1, { clients: 1, outside: 2, kinds: [during(Nemesis.lostDisk, observing)], faults: 9 })

    assert.strictEqual(report.verdict, "good", report.why)
    assert.isFalse([...names].at(-1)?.split(",").some((id) => ["n1", "n2", "n3"].includes(id)), [...names].join(" "))
  })

  it("are not affected if the cluster would not survive it", () => {
    const run = (nodes: number, members: NonNullable<TestCluster.Options["members"]>, faults: number) => {
      const spares = new Set<number>()
      const observing = observer((_, spare) => spares.add(spare))
      const diskFaults = [Nemesis.damagedDisk, Nemesis.lostDisk].map((fault) => during(fault, observing))
      const report = runOf(3, { nodes, members, faults, clients: 1, kinds: [observing, ...diskFaults] })
      assert.strictEqual(report.verdict, "good", report.why)
      return Math.max(...spares)
    }

    // In the sample, the next test has one spare disk among three.
    if (isComplete) assert.strictEqual(run(3, {}, 3), 1)
    assert.strictEqual(run(5, {}, Seeds.amount(3, 3, 1)), 2)
    assert.strictEqual(run(2, {}, 3), 0)
    assert.strictEqual(run(3, { n3: { isWitness: true } }, 3), 0)
    assert.strictEqual(run(3, { n3: { priority: 0 } }, 3), 0)
    if (isComplete) assert.strictEqual(run(5, { n3: { isWitness: true } }, 3), 1)
  })

  it("are affected again only after they are repaired", () => {
    const spares: Array<number> = []
    const inject: Nemesis.Fault = {
      name: "harm",
      happen: Effect.fnUntraced(function*(controls) {
        const { disks } = controls
        if (disks === undefined || (yield* disks.spare) === 0) return
        yield* disks.damage("n1")
        spares.push(yield* disks.spare)
        yield* controls.start("n1")
        spares.push(yield* disks.spare)
        while (!(yield* disks.repair)) yield* Effect.sleep(10)
        yield* Effect.sleep(1000)
        spares.push(yield* disks.spare)
      })
    }
    const report = runOf(1, { kinds: [inject], faults: 3 })

    assert.strictEqual(report.verdict, "good", report.why)
    assert.deepStrictEqual(spares.slice(0, 3), [0, 0, 1])
  })
})

describe("a bug", () => {
  it("in a client that retries an unknown outcome is detected, rendered and shrunk", () => {
    const retrying = {
      service: Counter,
      layer: Counter.layer,
      model: {
        initial: 0,
        apply: (total: number, amount: number): readonly [number, number] => [total + amount, total + amount]
      },
      action: Random.nextIntBetween(1, 9),
      // The bug: the client resends the command after 100 ms without a response.
      perform: (counter: Counter["Service"], amount: number) =>
        Effect.timeoutOption(counter.Add({ amount }), 100).pipe(
          Effect.flatMap(Option.match({ onNone: () => counter.Add({ amount }), onSome: Effect.succeed }))
        )
    }

    const kinds = [Nemesis.kill, Nemesis.isolate, Nemesis.partition, Nemesis.pause]
    const faults = faultsOf(2)
    const found = TestCluster.search(retrying, { seed: 1, count: 40, kinds, faults })
    const { options, report } = TestCluster.shrink(retrying, { seed: found.seed, kinds, faults })

    assert.strictEqual(found.verdict, "not linearizable")
    assert.include(found.why, "client")
    assert.strictEqual(report.verdict, "not linearizable")
    assert.isBelow(options.kinds?.length ?? kinds.length, kinds.length)
  })

  it("in a handler that uses random numbers is detected, because the nodes' totals differ", () => {
    // A fixed sequence keeps the test deterministic. The nodes share it, so each gets different numbers.
    let generated = 1
    const random = () => {
      generated = generated * 48_271 % 0x7fff_ffff
      return generated / 0x7fff_ffff
    }
    class Flaky extends Replicated.Service<Flaky>()("test/Moody", {
      state: Schema.Int,
      commands: { Add: Replicated.command({ payload: {}, success: Schema.Boolean }) },
      queries: { Total: Replicated.query({ success: Schema.Int }) }
    }) {
      // The bug: the handler sometimes changes nothing but still reports success.
      static readonly layer = Flaky.toLayer(0, {
        Add: (total) => [total + (random() < 0.9 ? 1 : 0), true],
        Total: (total) => total
      })
    }
    const subject = {
      service: Flaky,
      layer: OldLevels.nodesAt(4, Flaky.layer),
      model: {
        initial: 0,
        apply: (total: number, adds: boolean): readonly [number, number | boolean] =>
          adds ? [total + 1, true] : [total, total]
      },
      action: Effect.map(Random.nextIntBetween(0, 1), (kind) => kind === 0),
      perform: (flaky: Flaky["Service"], adds: boolean): Effect.Effect<number | boolean, Replicated.RequestError> =>
        adds ? flaky.Add() : flaky.Total()
    }

    const report = TestCluster.run(subject, { seed: 1, faults: 3 })

    assert.strictEqual(report.verdict, "not linearizable")
  })
})
