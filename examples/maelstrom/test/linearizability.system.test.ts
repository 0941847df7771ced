import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { checkLinearizable } from "./Clients.ts"
import { Maelstrom } from "./Maelstrom.ts"

const ids = ["n0", "n1", "n2"]

/** A random node other than `id`. */
const another = (maelstrom: Maelstrom, id: string) => maelstrom.random.pick(ids.filter((each) => each !== id))

/** The network faults to inject. */
const faults: ReadonlyArray<(maelstrom: Maelstrom) => void> = [
  (maelstrom) => maelstrom.isolate(maelstrom.leader.id),
  // The leader applies a follower's commands, but cannot respond.
  (maelstrom) => maelstrom.cut(maelstrom.leader.id, another(maelstrom, maelstrom.leader.id)),
  // One-way partitions of the leader: from one node, from all nodes, and to all nodes.
  (maelstrom) => maelstrom.cut(another(maelstrom, maelstrom.leader.id), maelstrom.leader.id),
  (maelstrom) => {
    for (const id of ids) maelstrom.cut(id, maelstrom.leader.id)
  },
  (maelstrom) => {
    for (const id of ids) maelstrom.cut(maelstrom.leader.id, id)
  },
  // A partial partition: two nodes cannot reach each other, and the third reaches both.
  (maelstrom) => {
    const [one, other] = [maelstrom.leader.id, another(maelstrom, maelstrom.leader.id)]
    maelstrom.cut(one, other)
    maelstrom.cut(other, one)
  },
  (maelstrom) => {
    maelstrom.loss = 30
    maelstrom.duplication = 50
    maelstrom.delay = 60
  }
]

/** Injects each fault in a seeded order, for long enough that another leader can be elected. */
const nemesis = Effect.fnUntraced(function*(maelstrom: Maelstrom) {
  const left = [...faults]
  while (left.length > 0) {
    yield* Effect.sleep(400)
    const [fault] = left.splice(maelstrom.random.between(0, left.length), 1)
    fault?.(maelstrom)
    yield* Effect.sleep(maelstrom.random.between(1100, 1500))
    maelstrom.heal()
  }
})

it.live(
  "the history is linearizable under partitions, message loss, delay and duplication",
  () =>
    Effect.gen(function*() {
      const seed = 20_261
      const maelstrom = yield* Maelstrom.make({ seed, ids })
      yield* maelstrom.startAll

      const outcomes = ["Ok read", "Ok true", "Ok false"]
      const seen = yield* checkLinearizable(
        maelstrom,
        seed,
        nemesis(maelstrom),
        (count) => outcomes.every((each) => count(each) > 20)
      )

      const count = (outcome: string) => seen.get(outcome)?.length ?? 0
      for (const outcome of outcomes) assert.isAbove(count(outcome), 20, outcome)
      // The leader was partitioned with requests in flight, so some outcomes are unknown.
      for (const code of [0, 22]) assert.isAbove(maelstrom.codes.get(code) ?? 0, 0, `code ${code}`)
      assert.isAbove(maelstrom.delivered.get("raft_note") ?? 0, 20, "commands were forwarded")
    })
)

it.live(
  "a command is applied exactly once when every message is duplicated and the copies are reordered",
  () =>
    Effect.gen(function*() {
      const seed = 20_263
      const maelstrom = yield* Maelstrom.make({ seed, ids })
      yield* maelstrom.startAll
      maelstrom.duplication = 100
      maelstrom.delay = 30

      const seen = yield* checkLinearizable(
        maelstrom,
        seed,
        Effect.sleep("5 seconds"),
        (count) => count("Ok true") > 20
      )

      assert.isAbove(seen.get("Ok true")?.length ?? 0, 20)
    })
)
